# The part of phrases.yaml for approvals, and for the commands that examine a setup.

# Approvals: why nothing is proposed, and what came of a proposal
approval.both_sides:
  en: Redis has status `{status}` and order `{order}`; PostgreSQL has claim `{claim}` and orders `{orders}`
  zh: Redis：状态 `{status}`，订单 `{order}`；PostgreSQL：裁决 `{claim}`，订单 `{orders}`
approval.invalid_id:
  en: 'this is not a valid reservation id: find out who wrote it, and remove it by hand'
  zh: 预占 ID 不合法：请查明写入方并手工删除
approval.exists:
  en: its record exists, with status `{status}`
  zh: 记录存在，状态为 `{status}`
approval.orphan:
  en: 'its record is gone: see the task `orphan_member`'
  zh: 记录已丢失：参见 `orphan_member` 任务
approval.unlisted:
  en: it is no longer in any index
  zh: 已不在任何索引中
approval.fenced:
  en: an order can no longer be created; the recount will recover its unit
  zh: 已不会再成单，库存待重新盘点时回补
approval.has_order:
  en: 'it has an order: `reconciler reconcile {flags} --repair` restores it'
  zh: 已有订单：可用 `reconciler reconcile {flags} --repair` 恢复
approval.decide_first:
  en: decide the bucket's task `order_after_release` first
  zh: 请先处理该桶的 `order_after_release` 任务
approval.no_order:
  en: it has no order
  zh: 没有订单
approval.cancelled:
  en: its order is cancelled and needs no unit
  zh: 订单已取消，无需占用库存
approval.newer:
  en: >-
    the buyer has a newer reservation, `{newer}`: cancel order `{order}` in the shop, or approve once the newer one is
    released
  zh: 该用户又有了新的预占 `{newer}`：请在商城取消订单 `{order}`，或等新预占释放后再批准
approval.releasing:
  en: Redis has lost its record, and while the bucket releases units nobody can tell whether it was released. Approve again later
  zh: 它的记录已丢失，而该桶正在释放库存，无法判断它是否释放过。请稍后再批准
approval.maybe_released:
  en: >-
    Redis has lost more reservations than this bucket has released, so this one may still hold its unit. Decide the
    others, resolve this task, and run `reconciler reconcile {flags} --deep --repair`. A recount then corrects any difference
  zh: >-
    Redis 丢失的预占多于该桶释放过的预占，因此这条预占可能仍占着库存。请先处理其余预占并结束本任务，再执行
    `reconciler reconcile {flags} --deep --repair`；如有差额，再重新盘点
approval.not_needed:
  en: 'no approval applies; the daemon will {action}: {cause}'
  zh: 无需批准，守护进程将{action}：{cause}
approval.already:
  en: it is `{status}` already
  zh: 已经是 `{status}`
approval.ordered:
  en: it has its order now
  zh: 现已成单
approval.resend_silent:
  en: resend the order message under the same id; a buyer who was declined deliberately gets another try
  zh: 用原消息 ID 重发下单消息；被有意拒绝的用户也会再获得一次下单机会
approval.resend_differs:
  en: >-
    The daemon's message differs from the gateway's: {differences}. If the consumer depends on that, these buyers get no
    order. Apply the message settings that `reconciler doctor` suggests, restart the daemon, and then resend.
  zh: 守护进程的消息与网关的不一致：{differences}。如果消费者依赖这些内容，这些用户仍然无法成单。请按 `reconciler doctor` 的建议修改消息配置，重启守护进程后再重发。
approval.no_counter:
  en: the restock cannot be checked, because `seckill.stock_evidence` shows no sold counter for this sale.
  zh: 无法核对库存是否已回补，因为 `seckill.stock_evidence` 中没有本场秒杀的已售计数。
approval.orders_unknown:
  en: the restock cannot be checked, because {n} orders have an unknown status or version. Run `reconciler reconcile`, fix that, and approve again.
  one: the restock cannot be checked, because 1 order has an unknown status or version. Run `reconciler reconcile`, fix that, and approve again.
  zh: 无法核对库存是否已回补，因为有 {n} 笔订单的状态或版本未知。请运行 `reconciler reconcile`，排除后再批准。
approval.accept_and_add:
  en: >-
    You can accept the loss instead: `reconciler task approve {task} --action accept --reason "why"`. If your table has the
    units free, then put them back on sale: `reconciler sale supply {flags} --add UNITS --reason "why"`
  zh: 也可以改为接受损失：`reconciler task approve {task} --action accept --reason "理由"`。如果库存表中有相应的剩余库存，再把它们重新放出售卖：`reconciler sale supply {flags} --add UNITS --reason "理由"`
approval.not_restocked:
  en: the unit may not be restocked, because the shop counts {sold} units as sold and has {active} active orders; correct its stock or restore the orders.
  zh: 库存可能尚未回补：商城已售计数为 {sold}，有效订单为 {active} 笔；请修正商城库存或恢复订单。
approval.restock_vouched:
  en: >-
    No order table has these orders, and the shop's sold counter equals its number of active orders. That compares only two sums.
    They are also equal if orders were archived and the counter missed as many late payments, or if `seckill.stock_evidence` computes
    `sold` by counting orders. By approving, you confirm that the shop has undone and restocked each of these orders. If it has not, the release oversells.
  zh: 订单表中已没有这些订单，且商城已售计数等于有效订单数。这只比较了两个总数。如果订单只是被归档，而计数又恰好漏记了同样多的延迟支付，或者 `seckill.stock_evidence` 的 `sold` 本就是按订单数算出的，两者也会相等。批准即表示你确认商城已撤销其中每一笔订单并回补了库存；否则释放会导致超卖。
hidden.row:
  en: >-
    `{table}` still has the order of reservation `{id}`, but the view hides it, so it could be restored after its unit is sold again.
    Make `seckill.order_evidence` show the row, with `active` false only if its unit was restocked, and run `reconciler migrate evidence FILE`
  zh: '`{table}` 中仍有预占 `{id}` 的订单，只是被视图隐藏，库存再次售出后它仍可能被恢复。请让 `seckill.order_evidence` 返回该行（仅当库存已退回时 `active` 才为 `false`），再执行 `reconciler migrate evidence FILE`'
hidden.unreadable:
  en: '`{table}` is unreadable, so it may still have an order that the view hides. To enable this check, connect as {role} and run `{sql}`'
  zh: 无法读取 `{table}`，其中可能仍有被视图隐藏的订单。要启用此检查，请以 {role} 的身份连接并执行 `{sql}`
hidden.unsearchable:
  en: >-
    the order of reservation `{id}` predates the columns that `adopt` added to `{table}`, so it is unknown whether the view only hides it.
    Restore the order, or accept its loss
  zh: 预占 `{id}` 的订单早于 `adopt` 为 `{table}` 添加的列，无法判断它是否只是被视图隐藏。请恢复该订单，或接受其丢失
approval.order_back:
  en: its order exists again, or is being inserted
  zh: 其订单已重新出现，或正在写入
approval.fence_released:
  en: block any order for it; its unit is already released
  zh: 设禁单标记；其库存此前已释放
approval.resend_short:
  en: >-
    The shop is short of {n} units of SKU {sku} in activity {activity}: {needed} buyers need one, and {free} are free. A resend would get
    buyers rejected permanently.
  one: >-
    The shop is short of 1 unit of SKU {sku} in activity {activity}: {needed} needed, {free} free. A resend would get a buyer rejected
    permanently.
  zh: 活动 {activity} 的 SKU {sku} 在商城缺 {n} 件库存：{needed} 位用户需要库存，而剩余 {free} 件。此时重发会让用户被永久拒单。
approval.resend_raise_total:
  en: >-
    Cancel any orders that a restore has revived, or obtain {units} more and enter them in the shop's stock table, then approve again. If there
    are no more goods, refund these buyers and approve with `--action release`.
  zh: 请重新取消因数据库恢复而复活的订单，或补货 {units} 件并录入商城库存表，然后重新批准。如果无货可补，请给这些用户退款，并用 `--action release` 批准。
approval.resend_repeat_addition:
  en: >-
    Redis has more stock than PostgreSQL records. If a restore has undone a stock addition, repeat it with `reconciler sale supply {flags}
    --add {units} --reason "why"`; if the shop has its own stock table, raise that total by {units} first. Cancel any orders that the restore
    has revived, then approve again.
  zh: Redis 中的库存多于 PostgreSQL 的记录。如果数据库恢复撤销了一次追加库存，请用 `reconciler sale supply {flags} --add {units} --reason "理由"` 重做；使用自有库存表时，请先把其总量调高 {units} 件。重新取消因恢复而复活的订单，然后重新批准。
approval.resend_beyond_quota:
  en: >-
    The quota of SKU {sku} in activity {activity} is {n} too small for the {needed} waiting and lost orders. A resend would get buyers
    rejected permanently.
  zh: 活动 {activity} 的 SKU {sku} 有 {needed} 笔等待中或丢失的订单，而配额还差 {n} 件。此时重发会让用户被永久拒单。
approval.resend_raise_quota:
  en: >-
    Cancel any orders that a restore has revived. Or pause the sale, and raise its quota with `reconciler sale supply {flags} --add {units}
    --reason "why"`. Then approve again.
  zh: 请重新取消因数据库恢复而复活的订单；或者暂停秒杀，用 `reconciler sale supply {flags} --add {units} --reason "理由"` 调高配额。然后重新批准。
approval.resend_fit:
  en: The stock now covers {fit} of the lost orders.
  zh: 现有库存可承接 {fit} 笔丢失的订单。
approval.resend_beyond_stock:
  en: The shop's stock of SKU {sku} in activity {activity} is {n} short of its waiting buyers, so the consumer will reject some. If the goods exist, raise the shop's total first.
  zh: 活动 {activity} 的 SKU {sku} 的商城库存比等待中的用户少 {n} 件，消费者会拒绝其中一部分。如确有货源，请先调高商城的库存总量。
approval.resend_competes:
  en: 'New buyers can still take the stock that these orders need. Pause the sale until the orders exist: `reconciler sale pause {flags}`.'
  zh: 新用户仍可能抢走这些订单所需的库存。请先暂停秒杀，待订单生成后再恢复：`reconciler sale pause {flags}`。
approval.resend_stock_unknown:
  en: >-
    `seckill.stock_evidence` does not show this sale, so the shop's stock was not checked. Make sure that it covers these orders, because a
    buyer who is rejected as out of stock stays rejected. A restore also undoes stock additions and cancellations.
  zh: '`seckill.stock_evidence` 中没有该秒杀，因此未核对商城库存。请确认库存足以承接这些订单：因缺货被拒的用户无法再挽回。数据库恢复也会撤销此前的库存追加和订单取消。'
approval.resend_unchecked:
  en: The daemon's message could not be compared with the gateway's. If these buyers get no order, run `reconciler doctor`.
  zh: 未能比对守护进程与网关的消息。如果这些用户仍未成单，请执行 `reconciler doctor`。
approval.release_silent:
  en: block any order for it now and release its unit; the buyer loses the purchase, unless an order comes first
  zh: 立即设禁单标记并回补库存；除非已抢先成单，该用户将失去本次购买
approval.ordered_first:
  en: its order came first, so the buyer keeps the purchase
  zh: 已抢先成单，该用户的购买保留
approval.at_expiry:
  en: approved; the daemon releases it at its expiry unless an order arrives
  zh: 已批准；若仍未成单，守护进程将在过期时释放
approval.sent:
  en: RocketMQ has the message; the consumer will create the order
  zh: 消息已写入 RocketMQ，等待消费者出单
approval.not_sent:
  en: 'RocketMQ did not confirm the message, so approve again: {why}'
  zh: RocketMQ 未确认收到消息，请再次批准：{why}
approval.unbuildable:
  en: 'the daemon cannot build its message, so the shop must send it: {why}'
  zh: 守护进程无法构造这条消息，请由商城发送：{why}
approval.no_order_possible:
  en: 'its claim forbids an order: release its unit with `--action release`'
  zh: 裁决记录已禁止成单：请用 `--action release` 回补库存
approval.no_difference:
  en: it was already accepted or no longer exists
  zh: 该差异已被接受或已消失
approval.other_difference:
  en: 'the difference has changed, so check it and approve again: `{now}`'
  zh: 差异已经变了，请核对后再次批准：`{now}`
approval.faster:
  en: already handled by another operator or the daemon
  zh: 已由其他人或守护进程处理
approval.changed:
  en: '`{what}` was `{was}`, is `{now}`'
  zh: '`{what}` 由 `{was}` 变为 `{now}`'
approval.script:
  en: '`{script}.lua` refused: `{code}`'
  zh: '`{script}.lua` 拒绝执行：`{code}`'
approval.error:
  en: 'a service failed: `{error}`'
  zh: 依赖服务出错：`{error}`
approval.after_unread:
  en: 'the result could not be read: `{error}`'
  zh: 无法读取执行后的状态：`{error}`
approval.unit_taken:
  en: a unit was taken
  zh: 已补扣一件库存
approval.other_marker:
  en: the buyer's other reservation `{id}` is settled separately
  zh: 该用户的另一条预占 `{id}` 会单独处理
approval.released_again:
  en: 'its record is back, and it holds no unit: to keep an active order, approve again'
  zh: 记录已恢复，但未占用库存：要保留有效订单，请再次批准
approval.still_deducted:
  en: 'its unit was still deducted: no stock moved'
  zh: 库存仍处于已扣状态，未作改动
approval.deficit:
  en: 'DEFICIT: no unit is left for its order; approve again when one becomes available, or cancel an order'
  zh: 库存不足，无法补扣：请等有库存回补后再批准，或取消订单
approval.no_request:
  en: 'its request is lost too, so its buyer is unknown and it cannot be rebuilt: abandon it with `--action release`'
  zh: 请求记录也已丢失，查不到用户，无法重建：请用 `--action release` 放弃
approval.no_writes:
  en: Redis accepts no writes in this bucket now
  zh: 该桶所在的 Redis 当前不可写
approval.fence_lost:
  en: the consumer decided it first
  zh: 消费者已抢先处理
approval.halted:
  en: 'release_storm: the bucket''s releases are halted; see that task first'
  zh: 该桶的释放已熔断：请先处理 `release_storm` 任务
approval.control_failed:
  en: 'control_failed: releases and resends are halted, since the daemon may be looking in the wrong place; see `reconciler status`'
  zh: 守护进程可能查错了地方，释放和重发已暂停（`control_failed`）：请查看 `reconciler status`
approval.fence_unknown:
  en: 'a consumer may be working on it: approve again'
  zh: 消费者可能正在处理：请再批准一次
recount.stock:
  en: initial {initial}, available {available}, reserved {reserved}, released_total {released}
  zh: 初始 {initial}，可用 {available}，已占 {reserved}，累计释放 {released}
recount.does:
  en: 'replace [{seen}] by [{becomes}]: reservations and orders hold {n} units'
  zh: 将［{seen}］改为［{becomes}］：预占和订单共占用 {n} 件
recount.later:
  en: '{n} of them are deducted later, when their findings are repaired'
  zh: 其中 {n} 件待相应差异修复时再扣减
recount.incoming:
  en: '{n} of them are first transferred from other buckets'
  zh: 其中 {n} 件先从其他桶调入
recount.lacking:
  en: '{n} of them must come from other buckets afterwards: keep the bucket paused, and approve again'
  zh: 其中 {n} 件随后需从其他桶调入：请保持该桶暂停，并再次批准
recount.stock_changed:
  en: the stock was {was}, is {now}
  zh: 库存由［{was}］变为［{now}］
recount.result_changed:
  en: the recount gave {was}, and now gives {now}
  zh: 盘点结果由［{was}］变为［{now}］
recount.moving:
  en: 'the numbers changed or could not be compared: check again'
  zh: 数据仍在变动或未能比对：请重新查看
recount.oversold:
  en: '{n} units are held, but the bucket has only {initial}, and other buckets can give {spare}: cancel orders first, or close the sale and accept the difference. If a restore has undone a stock addition, repeat that instead'
  zh: 已占用 {n} 件，而该桶只有 {initial} 件，其他桶可调入 {spare} 件：请先取消超出的订单，或关闭秒杀后接受该差异。如果是数据库恢复撤销了追加的库存，请改为重做该次追加
recount.refused_donor:
  en: '{n} units are held, but the bucket has only {initial}, and other buckets can give {spare}. {remedy}'
  zh: 已占用 {n} 件，而该桶只有 {initial} 件，其他桶可调入 {spare} 件。{remedy}
recount.lift_hold:
  en: Bucket {bucket} is on hold. Once the hold can be lifted, run `reconciler sale unhold {flags} --reason "why"`, and approve again
  zh: 桶 {bucket} 已暂停自动修复。确认可以恢复后，请执行 `reconciler sale unhold {flags} --reason "理由"`，然后再次批准
recount.repair_donor:
  en: >-
    Bucket {from} can give none ({why}). Run `reconciler reconcile {flags} --deep --repair`, handle its tasks, and approve again.
    If this refusal remains, close the sale and accept the difference
  zh: 桶 {from} 无法调出库存（{why}）。请执行 `reconciler reconcile {flags} --deep --repair`，处理其任务，然后再次批准。如果仍被拒绝，请关闭秒杀后接受该差异
recount.transfer:
  en: >-
    {n} units are held, but the bucket has only {initial}. Keep it paused, run `reconciler transfer create {flags} --from
    {from} --to {to} --units {units} --reason "why"`, and approve again
  zh: 已占用 {n} 件，而该桶只有 {initial} 件。请保持该桶暂停，执行 `reconciler transfer create {flags} --from {from} --to {to} --units {units} --reason "理由"`，然后再次批准
recount.closed:
  en: a `CLOSED` bucket cannot be recounted, since its orders may be archived
  zh: 已关闭的桶不能盘点，其订单可能已归档
recount.pause:
  en: 'the bucket is `{state}`: pause it first with `reconciler sale pause {flags}`, then check again'
  zh: 该桶状态为 `{state}`：请先执行 `reconciler sale pause {flags}`，再重新查看
recount.unregistered:
  en: the bucket is not registered, or is past its retention
  zh: 该桶未登记或已过保留期
recount.sibling_away:
  en: a recount needs every bucket of the version, and Redis does not answer for `{scope}`; run `reconciler doctor`
  zh: 盘点需要读取该版本的所有桶，而 `{scope}` 所在的 Redis 没有响应；请运行 `reconciler doctor`
recount.sibling_damaged:
  en: >-
    a recount needs every bucket of the version, and `{scope}` is damaged. Repair it first:
    `reconciler reconcile {flags}` shows how
  zh: 盘点需要读取该版本的所有桶，而 `{scope}` 的数据已损坏。请先修复它，方法见 `reconciler reconcile {flags}`
recount.sibling_lost:
  en: a recount needs every bucket of the version, and Redis has lost `{scope}`. Waiting does not help. {steps}
  zh: 盘点需要读取该版本的所有桶，而 `{scope}` 在 Redis 中已丢失，等待无济于事。{steps}
recount.too_many:
  en: >-
    with {n} units here, the buckets would have {sum} of the {allocated} that were allocated: a transfer's row may be
    lost, see `docs/reference/sales.md#transfers-between-buckets`
  zh: 该桶按 {n} 件计，各桶合计将达 {sum} 件，超过分配的 {allocated} 件：可能丢失了调拨记录，参见 `docs/reference/sales.md#transfers-between-buckets`
recount.blocked:
  en: '`{check}` of `{id}` must be repaired first. {step}'
  zh: 须先处理 `{id}` 的 `{check}`。{step}
recount.orphan:
  en: 'the unit of `{id}` would be released twice: approve its task `orphan_member` first'
  zh: '`{id}` 的库存会被回补两次：请先批准其 `orphan_member` 任务'
recount.leaked:
  en: 'an order could still be created for `{id}`: approve its fence in the task `leaked_reservation` first'
  zh: '`{id}` 仍可能成单：请先在 `leaked_reservation` 任务中批准设置禁单标记'
recount.lost:
  en: 'the lost reservation `{id}` of a cancelled order still holds a unit: run `reconciler reconcile --repair` first'
  zh: 已取消订单的预占 `{id}` 丢失但仍占用库存：请先执行 `reconciler reconcile --repair`
recount.reindexed:
  en: >-
    undecided reservations missing from the indexes hold {n} of these units, such as `{id}`. They have been reindexed, and
    the stock is unchanged. Approve what is left of the task, then run `reconciler sale resume {flags}`
  zh: 其中 {n} 件被不在索引中的待判定预占占用，例如 `{id}`。已重建索引，库存未改动。请批准任务中剩余的修复，再执行 `reconciler sale resume {flags}`
recount.malformed:
  en: >-
    `malformed_reservation` of `{id}` must be repaired first ({error}). Correct its record, and do not delete it: nothing
    else shows that it holds a unit
  zh: 须先处理 `{id}` 的 `malformed_reservation`（{error}）。请修正该记录，不要删除：只有它能证明这件库存仍被占用
recount.no_scan:
  en: >-
    Redis refuses SCAN, so a reservation that still holds one of these units could be overlooked. They stay off sale.
    Add `+scan` to the reconciler's Redis user, and approve again
  zh: Redis 拒绝 SCAN，可能漏掉仍占用这些库存的预占，因此暂不回补。请为对账程序的 Redis 用户添加 `+scan`，再重新批准
recount.right:
  en: the stock is already correct
  zh: 库存已经是正确的

covered.title:
  en: Late payments have their goods from elsewhere
  zh: 延迟支付的订单已由其他库存履约
covered.means:
  en: Cancelled orders were paid after their units had moved on. Redis has no unit for them, but your stock table or a later version has.
  zh: 已取消的订单在其库存转走之后才支付。Redis 中没有它们的库存，但库存表或后续版本中有。
covered.step:
  en: Do nothing, provided that each payment has deducted its unit. If in doubt, count the goods.
  zh: 只要每笔支付都扣减了库存，就无需处理。如有疑问，请清点实物。
covered.wait:
  en: Yes. This is only a notice.
  zh: 可以。这只是一条提示。
offer.not_compared:
  en: >-
    the sale cannot be compared with the shop's stock now. `reconciler reconcile {flags}` says why. Fix that, and approve
    again
  zh: 目前无法将该秒杀与商城库存比对。请用 `reconciler reconcile {flags}` 查看原因，排除后再批准
offer.follow:
  en: withhold {units} units in Redis until the shop has them free again; the shop's stock is unchanged
  zh: 在 Redis 中扣留 {units} 件，直到商城重新有剩余库存；商城库存不变
doctor.ok:
  en: ok
  zh: 正常
doctor.warning:
  en: warning
  zh: 警告
doctor.broken:
  en: broken
  zh: 故障
doctor.note:
  en: note
  zh: 提示
doctor.not_checked:
  en: not checked
  zh: 未检查
doctor.fine:
  en: nothing is broken, and there are no warnings
  zh: 没有故障，也没有警告
doctor.summary:
  en: '{ok} ok, {warnings} warnings, {broken} broken ({unread} could not be checked)'
  zh: 正常 {ok} 项，警告 {warnings} 项，故障 {broken} 项（{unread} 项无法检查）
accepted.line:
  en: 'Accepted by {by} at {at}: {what}, {subject}. Reason: {reason}'
  zh: 已接受的差异：{what}，{subject}。操作人 {by}，时间 {at}，理由：{reason}
accepted.given_up:
  en: '{scope} is abandoned: Redis has lost it, and it was closed. It sells nothing and is not reconciled.'
  zh: '{scope} 已放弃：Redis 中的数据已丢失，且已关闭。它不再售卖，也不再参与对账。'
accepted.more:
  en: '{n} more differences are accepted.'
  one: 1 more difference is accepted.
  zh: 另有 {n} 项差异已被接受。
check.held:
  en: >-
    {n} units are leaked (reserved without a buyer), so nobody can buy them. The daemon would show you the evidence, and put
    them on sale again once you approve.
  one: >-
    1 unit is leaked (reserved without a buyer), so nobody can buy it. The daemon would show you the evidence, and put it on
    sale again once you approve.
  zh: '{n} 件库存被占用却不属于任何人，因此无人能买。守护进程会列出证据，经你批准后重新上架。'
check.none_held:
  en: No units are leaked.
  zh: 没有无主占用的库存。
check.without_unit:
  en: '{n} orders have no unit in Redis, so their units can be oversold. The daemon would deduct a unit for each, or ask you.'
  one: 1 order has no unit in Redis, so its unit can be oversold. The daemon would deduct a unit for it, or ask you.
  zh: '{n} 个订单在 Redis 中没有对应的库存，可能超卖。守护进程会为其补扣库存，或请你处理。'
check.none_without_unit:
  en: Every order has its unit.
  zh: 每个订单都有对应的库存。
check.buyers:
  en: '{n} buyers are waiting for an order, the longest for {longest}. What the daemon would do:'
  one: '1 buyer has waited {longest} for an order. What the daemon would do:'
  zh: '{n} 位用户在等待订单，最久已等 {longest}。守护进程会这样处理：'
check.no_buyers:
  en: No buyers are waiting for an order.
  zh: 没有用户在等待订单。
check.item:
  en: '  {text}'
  zh: '  {text}'
check.cancelled_hold:
  en: '{n} cancelled orders still hold their units. The daemon can sell those again (docs/operate/stock.md).'
  one: 1 cancelled order still holds its unit. The daemon can sell that again (docs/operate/stock.md).
  zh: '{n} 个已取消的订单仍占用库存。守护进程可以把这些库存重新上架（docs/operate/stock.md）。'
check.cancelled_on_sale:
  en: >-
    Redis's counter is short by the units of {n} cancelled orders, as if your shop had put them on sale again itself. That
    does not oversell. Do not let the daemon return the same units: leave `returns.enabled` off while your shop does that.
  one: >-
    Redis's counter is short by the unit of 1 cancelled order, as if your shop had put it on sale again itself. That does
    not oversell. Do not let the daemon return the same unit: leave `returns.enabled` off while your shop does that.
  zh: Redis 的已占用数少了 {n} 个已取消订单的库存，看来商城已自行把它们重新上架。这不会造成超卖。只要商城还在自行退回，就不要开启 `returns.enabled`，以免重复退回。
check.other_drift:
  en: But Redis and the orders differ in other ways; see the findings below.
  zh: 但 Redis 与订单还有其他差异，见下文。
check.partly:
  en: Not everything could be compared, so there may be more problems. The report says what is incomplete.
  zh: 有部分内容未能比对，实际问题可能更多。未读全的部分见报告。
check.sales:
  en: 'Found {n} sales in Redis: {names}'
  one: 'Found 1 sale in Redis: {names}'
  zh: 在 Redis 中找到 {n} 个秒杀：{names}
check.foreign:
  en: >-
    Skipped {n} more whose orders are not in this database: {names}. If they should be, name them with `--activity`. If not,
    name your own sales with it.
  zh: 另有 {n} 个的订单不在此数据库中，未作比对：{names}。如果订单本应在这里，请用 `--activity` 指定它们；否则请用它指定自己的秒杀。
check.orders:
  en: 'Found the orders in {table}: {columns}'
  zh: 在 {table} 中找到订单：{columns}
check.traced:
  en: 'Your SELECT has its orders in {table}, which gets the trigger: {columns}'
  zh: 你的查询从 {table} 读取订单，触发器将装在该表上：{columns}
check.proved:
  en: 'Several tables hold reservation ids. {table} was chosen because its order numbers match Redis:'
  zh: 多个表都有预占号。Redis 中的订单号出自 {table}，因此采用该表：
check.unproved:
  en: >-
    All results depend on the guess that the orders are in {table}: {why}. If it is wrong, pass `--orders FILE`. The
    evidence:
  zh: 订单在 {table} 中只是推测，这里的所有结论都以此为前提：{why}。如果推测有误，请使用 `--orders FILE`。依据如下：
check.unproved_rivals:
  en: the order numbers in Redis do not rule out {tables}
  zh: 凭 Redis 中的订单号无法排除 {tables}
check.unproved_numbers:
  en: it does not have the order numbers that Redis has
  zh: 该表没有 Redis 中的订单号
check.unproved_apart:
  en: the orders may be in {tables}, which is safe only if the transaction that inserts such an order also stores the reservation id (check your consumer's code)
  zh: 订单可能在 {tables} 中，此时只有插入订单的事务同时写入预占号才是安全的（请检查消费者的代码）
check.unproved_unsearched:
  en: the orders may be in a table that was not searched, or only in part ({tables})
  zh: 订单可能在未查找或只查找了一部分的表中（{tables}）
check.unproved_union:
  en: it may take orders from several tables
  zh: 它可能从多个表读取订单
check.candidate:
  en: '{column} has {ids} of {sampled} sampled ids, in {rows} rows. Redis knows an order for {ordered} of them. {numbers}'
  zh: '{column} 有 {sampled} 个抽样预占号中的 {ids} 个，共 {rows} 行，其中 {ordered} 个在 Redis 中已下单。{numbers}'
check.numbers_as_key:
  en: '{count} order numbers from Redis are in the unique column {column}.'
  zh: Redis 的订单号有 {count} 个在唯一列 {column} 中。
check.numbers:
  en: '{count} order numbers from Redis are in {column}.'
  zh: Redis 的订单号有 {count} 个在 {column} 中。
check.no_numbers:
  en: It has no order number from Redis.
  zh: 该表没有 Redis 中的任何订单号。
check.guessed_join:
  en: 'The join {join} fits the sample, but no foreign key proves it. If it does not lead to a part of the order, correct the SELECT and give it with `--orders FILE`.'
  zh: 关联条件 {join} 与样本吻合，但没有外键可以证明。如果关联到的不是订单的一部分，请改正查询，并用 `--orders FILE` 指定。
check.other_joins:
  en: 'These fit too: {joins}'
  zh: 以下关联也吻合：{joins}
check.trigger_elsewhere:
  en: >-
    The order trigger is installed on {fenced}, and not on {table}. If the orders are in the latter, the daemon can release a unit whose order exists:
    set `mode: observe`, and see "If the order numbers differ" in docs/adopt/adopting.md.
  zh: '订单触发器装在 {fenced} 上，而不是 {table}。如果订单在后者中，守护进程可能释放已有订单的库存：请设置 `mode: observe`，并参见 docs/adopt/adopting.md 的 `If the order numbers differ` 一节。'
check.numbers_differ:
  en: >-
    {count} of {compared} sampled orders have a different number in the SELECT than in Redis, so the SELECT may show
    something other than your orders.
  zh: 抽样的 {compared} 个订单中，有 {count} 个在查询中的订单号与 Redis 中的不同，查询读到的可能不是订单。
check.numbers_are_in:
  en: Redis's numbers are in {columns}. If those are the orders, take order_id from there, with `--orders FILE`.
  zh: Redis 中的订单号在 {columns} 中。如果那才是订单，请用 `--orders FILE` 从那里读取 order_id。
check.numbers_nowhere:
  en: No table that this login may read has Redis's numbers. See what your consumer writes into Redis as order_id.
  zh: 此账号能读的表中都没有 Redis 的订单号。请检查消费者写入 Redis 的 order_id 是什么。
check.no_sale:
  en: >-
    no key {key} is in database {db} of Redis. If your sales are elsewhere, set RECONCILER_REDIS_KEY_PREFIX or
    RECONCILER_REDIS_DB. Or your gateway does not follow the data contract: stock in a plain key cannot be checked or
    repaired. See "Your first purchase", docs/adopt/first-purchase.md
  zh: >-
    Redis 的数据库 {db} 中没有键 {key}。如果秒杀在别处，请设置 RECONCILER_REDIS_KEY_PREFIX 或 RECONCILER_REDIS_DB。
    也可能是网关没有遵守数据约定：用普通键计数的库存无法检查或修复。参见《完成第一笔购买》（docs/adopt/first-purchase.zh-CN.md）
check.statuses_unread:
  en: 'The columns that may be the status could not be read: {why}'
  zh: 无法读取可能表示订单状态的列：{why}
check.doubt:
  en: '{column} may be {taken}, which was chosen, or {other}. If it is the latter, pass `--orders FILE`.'
  zh: '{column} 可能是 {taken}（已采用），也可能是 {other}。如果是后者，请使用 `--orders FILE`。'
check.large:
  en: '{n} large tables, such as {table}, were searched only by index and at their end. If the orders are in one of them, add `--read-whole-tables`.'
  one: '{table} is large, and was searched only by index and at its end. If the orders are there, add `--read-whole-tables`.'
  zh: 有 {n} 个大表（如 {table}）只按索引和表尾查找过。如果订单在其中，请加上 `--read-whole-tables`。
check.unsearched:
  en: 'Some tables could not be searched: {why}'
  zh: 部分表未能查找：{why}
check.bounded:
  en: No index covers a sale's orders, so only orders since {since} were read. That is a day before the first sale began.
  zh: 没有索引能直接找到某个秒杀的订单，因此只读取了 {since}（最早的秒杀开始前一天）之后的订单。
check.ask_whole:
  en: No index covers a sale's orders. Read {tables} ({mb} MB) in full, several times? That can slow the shop down. [y/N]
  zh: 没有索引能直接找到某个秒杀的订单。是否多次全表读取 {tables}（{mb} MB）？这可能拖慢商城。[y/N]
check.statuses:
  en: 'Columns that may be the status, with the number of orders for each value:'
  zh: 可能表示订单状态的列，以及每个取值的订单数：
check.ask_cancelled:
  en: Which values mean cancelled? Write `COLUMN=VALUE,VALUE`, with `;` between columns, or `none`. Press Enter if you do not know.
  zh: 哪些取值表示已取消？请输入 `COLUMN=VALUE,VALUE`（多列用 `;` 分隔）或 `none`。不确定请直接回车。
check.all_active:
  en: Every order was counted as active. If some are cancelled, say which with `--cancelled COLUMN=VALUE,VALUE`; until then they may show as findings.
  zh: 所有订单都按有效订单统计。如有已取消的订单，请用 `--cancelled COLUMN=VALUE,VALUE` 指明，否则它们可能被报告为差异。
check.cancelled:
  en: 'Counted as cancelled: {answer}'
  zh: 按已取消统计：{answer}
check.soft_deleted:
  en: 'Count a deleted order as cancelled only if its unit was restocked. If buyers can delete finished orders to hide them, they could otherwise buy twice.'
  zh: '仅当库存已退回时，才能把已删除的订单算作已取消。如果用户可以删除已完成的订单来隐藏它，这样统计会让他们重复购买。'
check.row_limit:
  en: 'The SELECT of {file} ends in {clauses}, which can hide rows from the daemon. Remove that clause.'
  zh: '{file} 的查询以 {clauses} 结尾，可能使守护进程看不到部分行。请删除该子句。'
check.earlier:
  en: Skipped {n} orders of earlier versions, which Redis no longer holds.
  one: Skipped 1 order of an earlier version, which Redis no longer holds.
  zh: 有 {n} 个订单属于 Redis 中已不存在的早期版本，未作比对。
check.standby:
  en: PostgreSQL is a standby. Each reading waited until it had caught up.
  zh: PostgreSQL 是备库。每次读取都等到它追上主库之后才进行。
check.standby_behind:
  en: >-
    PostgreSQL is a standby that lags by up to {lag}: its last commit was at {until}. A buyer who appears to be waiting may
    have a newer order.
  zh: PostgreSQL 是备库，最多落后 {lag}：最后一次提交在 {until}。看似在等待的用户可能已有更新的订单。
check.standby_behind_unknown:
  en: PostgreSQL is a standby that lags by an unknown time. A buyer who appears to be waiting may have a newer order.
  zh: PostgreSQL 是备库，落后时间未知。看似在等待的用户可能已有更新的订单。
check.no_rocketmq:
  en: Messages were not searched. Add `--rocketmq HOST:PORT` to trace the messages of waiting buyers.
  zh: 未查找消息。加上 `--rocketmq HOST:PORT` 可以查看等待中用户的消息去向。
check.topic:
  en: 'Found the gateway''s messages on topic {topic}. Its consumer groups: {groups}'
  zh: 在主题 {topic} 上找到网关的消息。消费组：{groups}
check.no_topic:
  en: No topic has a message with the id of a sampled reservation. The brokers may have deleted them already.
  zh: 没有任何主题包含抽样预占的消息，可能已被消息服务器删除。
check.topics_unread:
  en: 'The gateway''s messages were not found, and RocketMQ could not be searched in full: {why}'
  zh: 未找到网关的消息，且未能完整查找 RocketMQ：{why}
check.rights:
  en: 'If Redis refuses the login, set `RECONCILER_REDIS_USERNAME` and `RECONCILER_REDIS_PASSWORD`. The user needs `{rights}`, as `seckill-reader` of deploy/redis/users.acl has.'
  zh: 如果 Redis 拒绝登录，请设置 `RECONCILER_REDIS_USERNAME` 和 `RECONCILER_REDIS_PASSWORD`。该用户需要 `{rights}`，deploy/redis/users.acl 中的 `seckill-reader` 具备这些权限。
check.next:
  en: 'Nothing was changed. To see what an installation takes, run `reconciler adopt plan DIR` with the same flags (docs/adopt/adopting.md).'
  zh: 未做任何修改。用相同的参数执行 `reconciler adopt plan DIR`，可查看接入需要做什么（docs/adopt/adopting.md）。
check.next_installed:
  en: 'Nothing was changed. The reconciler is installed in this database: with its settings, run `reconciler doctor` and `reconciler reconcile --deep`.'
  zh: 未做任何修改。此数据库已完成接入：请用守护进程的配置执行 `reconciler doctor` 和 `reconciler reconcile --deep`。
adopt.planned:
  en: No service was changed. The plan is in {dir}. Read its files, and keep undo.sql.
  zh: 未修改任何服务。接入方案在 {dir} 中。请阅读其中的文件，并保留 undo.sql。
adopt.replaced:
  en: It replaces the earlier plan there. No edit was lost.
  zh: 它已取代该目录中原有的方案，没有丢失任何改动。
adopt.config_decide:
  en: These are the settings that a shop must decide. docs/reference/settings.md lists all others.
  zh: 以下是商城必须自行决定的配置。其余配置见 docs/reference/settings.md。
adopt.config_mode:
  en: In observe mode the daemon only reports. Change it to act once you agree with `reconciler status`.
  zh: 在 observe 模式下，守护进程只报告不修改。认可 `reconciler status` 的判断后，请改为 act。
adopt.config_mode_act:
  en: In act mode the daemon repairs stuck reservations. In observe mode it would only report them.
  zh: 在 act 模式下，守护进程会修复卡住的预占；在 observe 模式下只报告不修改。
adopt.config_token:
  en: The console login, as the hash of the token in console.token. To allow only single sign-on, delete change_token_sha256.
  zh: 控制台登录：console.token 中令牌的哈希。如果只允许单点登录，请删除 change_token_sha256。
adopt.new_shop:
  en: 'Redis has no sale and no order has a reservation, so config.yaml is for a new shop: `mode: act`. Reselling stays off without `--stock`.'
  zh: 'Redis 中没有秒杀，也没有带预占的订单，因此 config.yaml 按新商城生成：`mode: act`。未指定 `--stock`，因此不会重新售卖。'
adopt.new_shop_resells:
  en: 'Redis has no sale and no order has a reservation, so config.yaml is for a new shop: `mode: act`, and reselling is on.'
  zh: 'Redis 中没有秒杀，也没有带预占的订单，因此 config.yaml 按新商城生成：`mode: act`，并已开启重新售卖。'
adopt.planned_token:
  en: Sign in to the console with the secret in console.token.
  zh: 请用 console.token 中的令牌登录控制台，并注意保密。
adopt.config_locale:
  en: The language (en or zh-Hans) and time zone of commands and notifications.
  zh: 命令和通知使用的语言（en 或 zh-Hans）与时区。
adopt.config_login:
  en: The console login. `reconciler config token` prints a token and its hash.
  zh: 控制台登录。`reconciler config token` 会输出令牌及其哈希。
adopt.config_notify:
  en: 'Where the daemon asks for help: dingtalk, feishu, wecom, slack, alertmanager or webhook (docs/operate/calls.md).'
  zh: 守护进程的通知渠道：dingtalk、feishu、wecom、slack、alertmanager 或 webhook（docs/operate/calls.md）。
adopt.config_reselling:
  en: Whether to resell the units of cancelled orders. Check the requirements first (docs/operate/stock.md).
  zh: 是否重新售卖已取消订单的库存。请先确认满足前提条件（docs/operate/stock.md）。
adopt.config_migrate:
  en: 'This login cannot change the schema or a view. For that, pass `postgres.migrate_url` to the command: `RECONCILER_POSTGRES_MIGRATE_URL=''postgres://ADMIN@HOST/DATABASE?role=seckill_owner''`.'
  zh: '此账号不能修改模式或视图。需要修改时，请为命令提供 `postgres.migrate_url`：`RECONCILER_POSTGRES_MIGRATE_URL=''postgres://ADMIN@HOST/DATABASE?role=seckill_owner''`。'
adopt.unproved_database:
  en: 'Warning: `{setting}` in {file} names {database}, which could not be verified and is not the daemon''s address. Make sure that it is the same database.'
  zh: '警告：{file} 中的 `{setting}` 指向 {database}，它无法验证，且与守护进程使用的地址不同。请确认两者是同一个数据库。'
adopt.overridden_database:
  en: 'Warning: `postgres.url` in {file} names another database, {database}, and is only overridden in this shell. Correct the file before you deploy it.'
  zh: '警告：{file} 中的 `postgres.url` 指向另一个数据库 {database}，只是在当前终端中被覆盖。请在部署前修正该文件。'
adopt.config_detected:
  en: The plan detected the settings below, or was given them.
  zh: 以下配置由接入方案自动检测，或取自生成方案时的参数。
adopt.marks:
  en: '{n} items need your decision. Resolve each, and delete its line:'
  one: '1 item needs your decision. Resolve it, and delete its line:'
  zh: 有 {n} 处需要你决定。请逐一处理，并删除对应的行：
adopt.next_apply:
  en: 'Next, with a login that owns the order table and may create roles and schemas:'
  zh: '下一步，使用拥有订单表且可以创建角色和模式的账号执行：'
adopt.risks:
  en: 'What can stop orders afterwards (details in {file}):'
  zh: '接入后可能导致无法下单的情况（详见 {file}）：'
adopt.risk_grant:
  en: '- Your consumer''s login needs the role `seckill_consumer`.'
  zh: '- 消费者的账号需要 `seckill_consumer` 角色。'
adopt.risk_refusals:
  en: '- Late and duplicate orders fail. Acknowledge them, or use `seckill.place_order`.'
  zh: '- 迟到和重复的订单会失败。请确认这些消息，或使用 `seckill.place_order`。'
adopt.risk_id:
  en: '- {column} cannot be changed or cleared.'
  zh: '- {column} 不能修改或清空。'
adopt.risk_transactions:
  en: '- Flash-sale orders wait for a synchronous standby, if you have one.'
  zh: '- 如果有同步备库，秒杀订单会等待它。'
adopt.risk_columns:
  en: '- {table} gets new columns, which can break `SELECT *` and `COPY`. Apply outside a sale.'
  zh: '- {table} 会新增列，可能使 `SELECT *` 和 `COPY` 失败。请避开秒杀执行。'
adopt.risk_json:
  en: '- The JSON in {columns} is parsed on every write, which fails on invalid Unicode.'
  zh: '- 每次写入都会解析 {columns} 中的 JSON，遇到无效的 Unicode 会失败。'
adopt.risk_rename:
  en: '- Renaming the reservation id or order number column fails orders.'
  zh: '- 重命名预占号列或订单号列会使下单失败。'
adopt.risk_schema:
  en: '- An ORM or migration fails if it retypes or drops a column of orders.sql.'
  zh: '- ORM 或迁移若重设 orders.sql 所用列的类型或删除这些列，将会失败。'
adopt.risk_stock:
  en: '- Retyping or dropping a column of stock.sql fails.'
  zh: '- 重设 stock.sql 所用列的类型或删除这些列将会失败。'
adopt.impact_grant:
  en: '- After applying the plan, use the same login to run `GRANT seckill_consumer TO` your consumer''s login. Otherwise its calls of the reconciler''s functions fail, and block its queue.'
  zh: '- 执行方案后，请以同一账号用 `GRANT seckill_consumer TO` 为消费者的账号授权，否则它调用本系统的函数时会失败并阻塞队列。'
adopt.impact_place_order:
  en: '- A consumer that calls `seckill.place_order` acknowledges after a commit, and otherwise retries. It can skip the next two items, which are for one that inserts the order itself.'
  zh: '- 调用 `seckill.place_order` 的消费者只需在提交后确认消息，否则重试，可以跳过下面两项。这两项针对自行插入订单的消费者。'
adopt.impact_rename:
  en: '- Renaming the reservation id or order number column fails orders until the trigger is reinstalled (docs/operate/schema-changes.md).'
  zh: '- 重命名预占号列或订单号列后须重装触发器，否则下单会失败（docs/operate/schema-changes.md）。'
adopt.impact:
  en: 'What will change for your own programs, even while the daemon is stopped:'
  zh: 接入后你的程序会受到以下影响（即使守护进程未运行）：
adopt.impact_refusals:
  en: >-
    - An order for a released reservation fails with SQLSTATE SK001. A second order for a reservation fails with SK002, even if the first was deleted.
    With a unique index, such as one order per buyer, a redelivered message fails with 23505 instead.
    Your consumer must acknowledge these, and retry a failed batch one message at a time. An orderly consumer otherwise retries forever and blocks its queue:
  zh: '- 为已释放的预占下单会失败（SQLSTATE SK001）。同一预占的第二个订单也会失败（SK002），即使第一个已被删除。如果有唯一索引（如每人一单），重复投递的消息则以 23505 失败。消费者遇到这些情况必须确认消息，批量失败时逐条重试；否则顺序消费者会无限重试并阻塞队列：'
adopt.impact_id:
  en: '- Once set, {column} must not be changed or cleared (SK003), even by a cancellation. A value over 2 kB can fail too.'
  zh: '- {column} 写入后不得修改或清空（SK003），取消订单时也不例外。超过 2 kB 的值也可能失败。'
adopt.impact_transactions:
  en: >-
    - Concurrent orders for one reservation wait for each other: retry on 40001 and 40P01.
    Flash-sale orders commit with `synchronous_commit` at least `on`, so they wait for a synchronous standby.
  zh: '- 同一预占的并发订单会互相等待：遇到 40001 和 40P01 请重试。秒杀订单提交时 `synchronous_commit` 至少为 `on`，因此会等待同步备库。'
adopt.impact_schema:
  en: >-
    - The columns in orders.sql cannot be dropped or given a type, even the same one. An ORM that re-applies column types at startup, such as Sequelize with
    `sync({ alter: true })`, will not start: turn that off first.
    For migrations, see `reconciler migrate evidence --suspend` in docs/operate/schema-changes.md.
  zh: '- orders.sql 用到的列不能删除，也不能重设类型（即使类型不变）。启动时重设列类型的 ORM（如 Sequelize 的 `sync({ alter: true })`）将无法启动：请先关闭该功能。变更表结构请参见 docs/operate/schema-changes.md 中的 `reconciler migrate evidence --suspend`。'
adopt.impact_columns:
  en: >-
    - {table} gets new columns. `COPY` without a column list and `INSERT … SELECT *` can fail: name the columns.
    A prepared `SELECT *` or `RETURNING *` fails until it is prepared again, so apply this plan outside a sale.
  zh: '- {table} 会新增列。不带列清单的 `COPY` 和 `INSERT … SELECT *` 可能失败：请写明列名。已预编译的 `SELECT *` 或 `RETURNING *` 在重新预编译前会失败，因此请避开秒杀执行本方案。'
adopt.impact_json:
  en: '- The JSON in {columns} is parsed on every write, so any order with `\u0000` or an unpaired surrogate there can fail. Remove those before the insert.'
  zh: '- 每次写入都会解析 {columns} 中的 JSON，其中含 `\u0000` 或不成对代理字符的任何订单都可能失败。请在插入前去除。'
adopt.impact_cost:
  en: '- The trigger makes each flash-sale order''s transaction slower. docs/reference/performance.md says by how much.'
  zh: '- 触发器会增加每笔秒杀订单的事务耗时，具体数值见 docs/reference/performance.md。'
adopt.applied:
  en: Installed. Copy {file} to /etc/reconciler/config.yaml, and run `systemctl enable --now reconciler`.
  zh: 安装完成。请把 {file} 复制到 /etc/reconciler/config.yaml，并执行 `systemctl enable --now reconciler`。
adopt.applied_observing:
  en: 'In `mode: observe` the daemon only reports; set `mode: act` once you agree with `reconciler status`.'
  zh: '守护进程在 `mode: observe` 下只报告不修改；认可 `reconciler status` 的判断后，再设置 `mode: act`。'
adopt.applied_no_login:
  en: Set up the console login and a notification channel in that file (docs/adopt/adopting.md).
  zh: 请在该文件中配置控制台登录和通知渠道（docs/adopt/adopting.md）。
adopt.applied_with_login:
  en: Before a real sale, add a notification channel to that file (docs/operate/checklist.md).
  zh: 正式秒杀之前，请在该文件中添加通知渠道（docs/operate/checklist.md）。
adopt.impact_rule:
  en: '- The two lookups are queries on your order table, after the rollback. To refuse, commit `SELECT seckill.reject_reservation(reservation_id, reason)`. For every error and its action, see docs/reference/consumer.md.'
  zh: '- 其中两个查询在回滚之后针对你的订单表执行。拒绝预占时，请执行并提交 `SELECT seckill.reject_reservation(reservation_id, reason)`。各种错误及其处理方式见 docs/reference/consumer.md。'
adopt.impact_stock:
  en: '- The columns in stock.sql cannot be dropped or given a type. In such a migration, the tables'' owner first runs `SELECT seckill.suspend_evidence()`, and afterwards `SELECT seckill.resume_evidence()` (docs/operate/schema-changes.md).'
  zh: '- stock.sql 用到的列不能删除，也不能重设类型。进行此类变更时，表的所有者应先执行 `SELECT seckill.suspend_evidence()`，变更后再执行 `SELECT seckill.resume_evidence()`（docs/operate/schema-changes.md）。'
adopt.planned_gateway:
  en: 'Keep gateway.yaml and gateway.token secret.'
  zh: 'gateway.yaml 和 gateway.token 须保密。'
adopt.addition:
  en: This database has been adopted already, so the plan has only what `--stock`, `--gateway` and `--consumer` add. The order view and the trigger stay as they are.
  zh: 此数据库已经接入，因此方案只包含 `--stock`、`--gateway` 和 `--consumer` 新增的内容。订单视图和触发器保持不变。
adopt.next_apply_addition:
  en: 'Next, with the daemon''s settings and the login that installed it:'
  zh: '下一步，使用守护进程的配置和当初安装时的账号执行：'
adopt.applied_addition:
  en: Installed. The daemon needs no restart.
  zh: 安装完成。守护进程无需重启。
adopt.applied_gateway:
  en: Start the gateway service with `reconciler gateway --config {file}`. Give the token in {token} only to your backend.
  zh: 请用 `reconciler gateway --config {file}` 启动网关服务。{token} 中的令牌只能交给你的后端。
adopt.no_sale:
  en: There is no sale yet, so nothing was reconciled. `reconciler sale create` opens one.
  zh: 目前还没有秒杀，因此未作对账。可用 `reconciler sale create` 创建。
adopt.config_discover:
  en: matters only if a sale is ever created without `reconciler sale create`
  zh: 仅在有秒杀不是由 `reconciler sale create` 创建时才起作用
adopt.applied_consumer:
  en: Once your order function exists, start the consumer with `reconciler consume --config {file}`. If its login has a password, add that to the file first.
  zh: 创建下单函数后，请用 `reconciler consume --config {file}` 启动消费者。如果其账号有密码，请先填入该文件。
adopt.consumer_header:
  en: The settings of `reconciler consume` (docs/reference/consumer.md). Its topics, groups and tags must be the daemon's.
  zh: '`reconciler consume` 的配置（docs/reference/consumer.md）。主题、消费者组和标签须与守护进程一致。'
adopt.consumer_password:
  en: If this login has a password, add it to the URL.
  zh: 如果该账号有密码，请填入 URL。
adopt.consumer_rocketmq_login:
  en: The daemon's RocketMQ login is not copied. Before you start the consumer, fill in its own below. It must be allowed to subscribe to the order topics in their groups.
  zh: 守护进程的 RocketMQ 账号不会被复制。启动消费者前，请在下面填写它自己的账号。该账号须有以相应消费者组订阅订单主题的权限。
adopt.consumer_unchecked:
  en: 'Warning: {file} could not be checked, because a consumer would not start with it on this machine: {why}'
  zh: 警告：消费者在本机无法用 {file} 启动，因此未能检查该文件：{why}
adopt.also_in_consumer:
  en: Give consumer.yaml the same name servers, topic, group and tag.
  zh: 请在 consumer.yaml 中填写相同的名称服务器、主题、消费者组和标签。
adopt.gateway_header:
  en: The settings of `reconciler gateway` (docs/reference/gateway.md). Give every instance the same file, and keep it secret.
  zh: '`reconciler gateway` 的配置（docs/reference/gateway.md）。所有实例使用同一份文件，并须保密。'
adopt.gateway_key:
  en: Reservation ids are derived from this key. Do not change it during a sale.
  zh: 预占号由此密钥派生。秒杀期间不要修改。
adopt.gateway_running_sales:
  en: If gateways already sell for this shop, replace this key by theirs, or switch between sales. The service cannot sell an imported sale until it is rolled.
  zh: 如果已有网关在为此商城售卖，请把此密钥换成它们的密钥，或在两次秒杀之间切换。导入的秒杀须先切换到新版本，网关服务才能售卖。
adopt.gateway_token:
  en: The hash of the token in gateway.token.
  zh: gateway.token 中令牌的哈希。
adopt.gateway_login_exists:
  en: The login seckill_gateway exists already, and keeps its password. If it needs one, add it to this URL.
  zh: 账号 seckill_gateway 已存在，其密码保持不变。如需密码，请写入此 URL。
adopt.gateway_shared:
  en: These are the daemon's values. If you change one, change it in both files.
  zh: 以下取值与守护进程相同。如需修改，请同时修改两个文件。
adopt.gateway_redis_login:
  en: The daemon's Redis login is not copied. Before you start the gateway, fill in its own below, such as seckill-gateway of deploy/redis/users.acl.
  zh: 守护进程的 Redis 账号不会被复制。启动网关前，请在下面填写它自己的账号，如 deploy/redis/users.acl 中的 seckill-gateway。
adopt.gateway_rocketmq_login:
  en: The daemon's RocketMQ login is not copied. Before you start the gateway, fill in its own below. It needs only the permission to send to the order topics.
  zh: 守护进程的 RocketMQ 账号不会被复制。启动网关前，请在下面填写它自己的账号。该账号只需有向订单主题发送消息的权限。
adopt.gateway_unchecked:
  en: 'Warning: {file} could not be fully checked, because a gateway would not start with it on this machine: {why}'
  zh: 警告：网关在本机无法用 {file} 启动，因此未能完整检查该文件：{why}
adopt.gateway_addresses:
  en: 'Warning: {file} differs from the daemon''s settings in {settings}. Both must lead to the same servers.'
  zh: 警告：{file} 中的 {settings} 与守护进程的不同。两者必须指向同一批服务器。
adopt.gateway_uncompared:
  en: 'Warning: environment variables may hide differences between gateway.yaml and {file}, so compare them yourself. The latter is invalid without the variables: {why}'
  zh: 警告：环境变量可能掩盖 gateway.yaml 与 {file} 的差异，请自行比较。后者缺少环境变量时无效：{why}
adopt.gateway_kept:
  en: 'gateway.yaml has your edits, so it was not updated. Review these settings in it, which differ from the new plan: {settings}.'
  zh: gateway.yaml 含有你的改动，因此未被更新。其中以下配置与新方案不同，请检查：{settings}。
adopt.gateway_kept_unchecked:
  en: gateway.yaml has your edits, so it was not updated. It cannot be loaded on this machine, so compare it with the daemon's settings yourself.
  zh: gateway.yaml 含有你的改动，因此未被更新。本机无法加载该文件，请自行与守护进程的配置比较。
adopt.gateway_moved:
  en: The earlier gateway.yaml is missing, so its key and PostgreSQL password were not kept. Replace every deployed copy with the new file, or put the earlier file back and plan again.
  zh: 原有的 gateway.yaml 已不在目录中，因此其密钥和 PostgreSQL 密码未被保留。请用新文件替换所有已部署的副本，或放回原文件并重新生成方案。
adopt.also_in_gateway:
  en: Give gateway.yaml the same name servers, topic and tag.
  zh: 请在 gateway.yaml 中填写相同的名称服务器、主题和标签。
adopt.mark_gateway_role:
  en: The role seckill_gateway exists, but cannot log in, is an administrator or belongs to another role. The plan does not change that. Make sure that it is a login that only reads.
  zh: 角色 seckill_gateway 已存在，但不能登录、具有管理权限或属于其他角色。本方案不会改变这一点。请确保它是只读的登录账号。
adopt.mark_gateway_settings:
  en: The daemon's settings were not given, so some of these are defaults. Correct them, or plan again with `--config`.
  zh: 未提供守护进程的配置，因此以下部分取值为默认值。请改正，或加上 `--config` 重新生成方案。
adopt.mark_gateway_body:
  en: The gateway service cannot send without a template. Write one as body, here and in the daemon's settings (docs/adopt/rocketmq.md).
  zh: 没有模板，网关服务就无法发送消息。请在此处和守护进程的配置中填写 body（docs/adopt/rocketmq.md）。
adopt.mark_secured:
  en: 'Row security on {table} keeps the daemon from reading it, whatever the policies allow. As {owner}, create a view that shows all its rows, and plan again with a SELECT from that view as {flag} (docs/operate/schema-changes.md#row-security).'
  zh: '{table} 启用了行级安全，无论策略如何设置，守护进程都无法读取。请以 {owner} 的身份创建一个包含全部行的视图，再把查询该视图的 SELECT 作为 {flag} 重新生成方案（docs/operate/schema-changes.md#row-security）。'
adopt.mark_forced:
  en: 'Also run ALTER TABLE {table} NO FORCE ROW LEVEL SECURITY. If your application connects as the owner, first give the table to a role that cannot log in.'
  zh: '还需执行 ALTER TABLE {table} NO FORCE ROW LEVEL SECURITY。如果应用以该表所有者的身份连接，请先把表转给一个不能登录的角色。'
adopt.mark_stock_null:
  en: In {count} of the sampled rows of stock.sql, total, sold, free or the version is NULL. The daemon cannot check such a SKU. Use coalesce, or leave those rows out.
  zh: stock.sql 的抽样结果中有 {count} 行的 total、sold、free 或版本为 NULL。守护进程无法检查这些商品。请使用 coalesce，或排除这些行。
adopt.mark_stock_overdrawn:
  en: 'In {count} of the sampled rows of stock.sql, sold exceeds total. Are the columns right? The total must include the sold units: if your table counts the remaining ones, select those as free instead.'
  zh: stock.sql 的抽样结果中有 {count} 行的 sold 大于 total。列选对了吗？total 必须包含已售数量：如果表中记录的是剩余数量，请改为把它选作 free。
adopt.mark_stock_negative:
  en: In {count} of the sampled rows of stock.sql, free is below 0, which the daemon counts as 0. Is the column right?
  zh: stock.sql 的抽样结果中有 {count} 行的 free 小于 0，守护进程会按 0 处理。列选对了吗？
adopt.mark_stock_repeated:
  en: stock.sql has several rows for one SKU, which the daemon will add up. That is right for warehouses, but not for rows that a join repeats. For a row per version, select activity_version too, and plan again.
  zh: stock.sql 中同一商品有多行，守护进程会把它们相加。分仓库存可以这样，连接产生的重复行则不行。如果每个版本一行，请同时查询 activity_version，并重新生成方案。
adopt.mark_first_messages:
  en: 'Before the first sale there is no message to detect these settings from, so they have their defaults. Confirm or replace them: {settings}.'
  zh: 首次秒杀之前没有消息可供检测，因此以下配置为默认值。请确认或修改：{settings}。
adopt.mark_messages_searched:
  en: The gateway's messages were not found, so nothing below was verified. Check the name servers, and write the topic, group and tag.
  zh: 未找到网关的消息，以下设置均未经验证。请检查名称服务器，并填写主题、消费组和标签。
adopt.mark_cancelled:
  en: >-
    Which orders are cancelled? Replace `true AS active` by a CASE that is false for those and true for the other known statuses,
    or plan again with `--cancelled`. As it is, every order counts as active.
  zh: 哪些订单算已取消？请把 `true AS active` 改成 CASE 表达式（已取消为假，其他已知状态为真），或加上 `--cancelled` 重新生成方案。目前所有订单都按有效订单统计。
adopt.mark_doubt:
  en: '{column} may be {taken}, which was chosen, or {other}. If it is the latter, correct it here and in setup.sql.'
  zh: '{column} 可能是 {taken}（已采用），也可能是 {other}。如果是后者，请在此处和 setup.sql 中改正。'
adopt.mark_activity:
  en: No column has the activity, so this SELECT knows it only for today's SKUs. Take it from your tables, or the daemon will miss the next sale.
  zh: 没有保存活动号的列，因此此查询只认识现有商品的活动。请改为从你的表中读取，否则守护进程会漏掉下一个秒杀。
adopt.mark_lines:
  en: Orders also have lines of other goods in {table}. Replace the list of today's SKUs by what marks a flash sale's line, or the daemon will miss the next sale.
  zh: 订单在 {table} 中还有其他商品的明细行。请把现有商品的列表换成能识别秒杀明细行的条件，否则守护进程会漏掉下一个秒杀。
adopt.mark_table:
  en: >-
    Is {table} the table of your orders? The trigger goes there. On a cart or a log, it would let the daemon release a unit
    whose order exists. The data is inconclusive: {why}. The candidates: {candidates} If the orders are in another table, or
    in several, correct orders.sql and plan again with `--orders FILE`.
  zh: '{table} 是订单表吗？触发器将装在该表上。如果装在购物车表或日志表上，守护进程可能释放已有订单的库存。数据无法确定：{why}。候选表：{candidates}如果订单在别的表或多个表中，请改正 orders.sql，再用 `--orders FILE` 重新生成方案。'
adopt.mark_own_tables:
  en: >-
    Is {table} the only table of your SELECT in which orders are created? It alone gets the trigger, but {why}. An order in a table without the trigger
    can be accepted for a released unit. For each further one, repeat the calls of step 5 and delete its row of seckill.lookup_table in step 4.
  zh: 你的查询中只有 {table} 会创建订单吗？触发器只装在该表上，但{why}。没有触发器的表可能接受库存已释放的订单。每多一个订单表，都要为它重复第 5 步的调用，并删除第 4 步中它在 seckill.lookup_table 的那一行。
adopt.mark_nullable_number:
  en: >-
    The order number {column} is nullable. May the trigger identify an order by its primary key ({key}) until it has a number? That is right if each row is one order
    and keeps its key, or if the insert always sets the number. If one order has several rows for a reservation, number them at the insert, or the second fails with SK002.
  zh: 订单号 {column} 允许为空。订单获得编号之前，触发器可以用主键（{key}）来识别它吗？如果每行就是一个订单且主键不变，或插入时总会写入订单号，则可以。如果一个订单在同一预占下有多行，请在插入时写入订单号，否则第二行会以 SK002 失败。
adopt.mark_number_without_key:
  en: >-
    The order number {column} is nullable, and no primary key covers all rows of its table. Does every insert set the number?
    If not, add a primary key first, or the trigger cannot tell those orders apart and can refuse them (SQLSTATE 23502).
  zh: 订单号 {column} 允许为空，且没有覆盖该表所有行的主键。每次插入都会写入订单号吗？如果不是，请先添加主键，否则触发器无法区分这些订单，可能拒绝它们（SQLSTATE 23502）。
adopt.mark_several_orders:
  en: >-
    {table} has several orders for {count} of the sampled reservations. Are those duplicates? The trigger will refuse a second order with SK002.
    If your shop creates them on purpose, as split orders or refunds, store the reservation id only in the first.
  zh: 抽样的预占中有 {count} 个在 {table} 中对应多个订单。它们是重复订单吗？触发器会以 SK002 拒绝第二个订单。如果是有意创建的（如拆单或退款单），请只在第一个订单中保存预占号。
adopt.mark_shop_triggers:
  en: >-
    Step 5 adds columns to {table}. Does one of its triggers ({triggers}) copy whole rows, as in `INSERT INTO history SELECT NEW.*`?
    Then name the columns there first, or every order will fail.
  zh: 第 5 步会给 {table} 新增列。它的触发器（{triggers}）是否会整行复制，例如 `INSERT INTO history SELECT NEW.*`？如果是，请先在其中写明列名，否则所有订单都会失败。
adopt.warning:
  en: "Warning: {text}"
  zh: 警告：{text}
adopt.mark_publications:
  en: >-
    These publications will include the tables or columns that this plan adds: {publications}. A PostgreSQL subscriber stops replicating at the first one that it lacks.
    If you have one, create them there too, or publish only your own tables and columns.
  zh: 以下发布会包含本方案新增的表或列：{publications}。PostgreSQL 订阅端遇到自己没有的表或列就会停止复制。如果有订阅端，请在那里同样创建，或只发布你自己的表和列。
adopt.mark_values_unread:
  en: >-
    What ordinary orders have in {column} could not be read. If it is not NULL but a value such as 0, the trigger would refuse the second such order:
    add it as "placeholder" in step 5, or plan again.
  zh: 未能读取普通订单在 {column} 中的取值。如果不是 NULL 而是 0 之类的值，触发器会拒绝第二个这样的订单：请在第 5 步中把它填为 `placeholder`，或重新生成方案。
adopt.mark_no_sale:
  en: Redis has no sale under the prefix {prefix} in database {db}, so nothing was compared. That is right before your first sale. Otherwise correct key_prefix or db.
  zh: Redis 的数据库 {db} 中没有前缀为 {prefix} 的秒杀，因此未作比对。首次秒杀之前这是正常的，否则请改正 key_prefix 或 db。
adopt.mark_placeholders:
  en: >-
    Several orders share each of these values in {column}: {values}. The trigger ignores only the first, and would refuse
    orders with the others. Have your shop write NULL instead.
  zh: '{column} 中有多个订单共用这些值：{values}。禁单标记只会跳过第一个值，带其他值的订单会被拒绝。请让商城改写为 NULL。'
adopt.mark_shared_column:
  en: >-
    Some orders have a value in {column} that does not look like a reservation id. The trigger will refuse to change it, and
    refuse a second order with it. If your shop does either, give the reservation id a column of its own first.
  zh: 部分订单在 {column} 中的值不像预占号。安装后该值不能再修改，也不能有第二个订单使用它。如果商城有这类操作，请先为预占号单独建一列。
adopt.mark_redis_user:
  en: This user can only read. Name the daemon's own, such as seckill-daemon of deploy/redis/users.acl, and give its password.
  zh: 此用户只有读权限。请填写守护进程自己的用户（如 deploy/redis/users.acl 中的 seckill-daemon）及其密码。
adopt.mark_shop_zone:
  en: >-
    Your SQL uses {columns} without a time zone. In the wrong zone, a valid order can look expired. The daemon, the gateways and the built-in
    consumer will use {zone}, the zone of your database. If your shop's own sessions use another, write it below. JDBC uses the JVM's.
  zh: 你的 SQL 用到了不带时区的 {columns}。时区不对时，有效订单可能被当成已过期。守护进程、网关和内置消费者将使用数据库的时区 {zone}。如果商城自己的会话使用其他时区，请在下面改写。JDBC 使用 JVM 的时区。
adopt.warn_shop_zone:
  en: Your SQL uses {columns} without a time zone. Those times will be read in {zone}, the zone of your database. If your shop writes them in another, write it below.
  zh: 你的 SQL 用到了不带时区的 {columns}，这些时间将按数据库的时区 {zone} 读取。如果商城按其他时区写入，请在下面改写。
view.swapped_tables:
  en: The view still reads {tables}, so it must be created again over the new table.
  zh: 视图仍在读取 {tables}，需要基于新表重新创建。
view.disputing_zone:
  en: >-
    If your shop's times are in {zone}, name that zone: `SELECT seckill.set_shop_time_zone('{zone}')`.
  zh: 如果商城的时间使用 {zone}，请指定该时区：`SELECT seckill.set_shop_time_zone('{zone}')`。
adopt.mark_primary:
  en: This server is a standby. Name the primary.
  zh: 此服务器是备库。请填写主库。
adopt.warn_pooler:
  en: >-
    This address is a connection pooler. If it is in transaction mode, enter PostgreSQL's own address in this file, and use that for `adopt apply` too.
    Add each new login that still uses the pooler to its user list. The plan's YAML files have the passwords.
  zh: 此地址是连接池。如果它是事务模式，请在此文件中改填 PostgreSQL 本身的地址，`adopt apply` 也使用该地址。仍经过连接池的新账号须加入它的用户列表，密码见计划中的 YAML 文件。
adopt.mark_messages:
  en: The gateway's messages were not found, so nothing below was verified. Write the name servers, topic, group and tag, or plan again with `--rocketmq`.
  zh: 未找到网关的消息，以下设置均未经验证。请填写名称服务器、主题、消费组和标签，或加上 `--rocketmq` 重新生成方案。
adopt.mark_group:
  en: 'Which group creates the orders from topic {topic}? Set it as consumer_group. The brokers know these: {groups}'
  zh: 哪个消费组根据主题 {topic} 创建订单？请填入 consumer_group。消息服务器上已知的有：{groups}
adopt.mark_key:
  en: >-
    No key of the gateway's message identifies its reservation, so the daemon cannot find it. Have the gateway add the
    message id as a key.
  zh: 网关消息的键都无法对应到预占，守护进程因此找不到消息。请让网关把消息号加为键。
adopt.mark_to_store:
  en: >-
    The message has {fields}, which the reservation in Redis does not have. Have the gateway store that there, or write a
    constant in its place in body.
  zh: 消息中有 {fields}，而 Redis 的预占记录中没有。请让网关把它们写入预占记录，或在 body 中改用常量。
adopt.mark_properties:
  en: >-
    For activity {activity}, the daemon's message would differ from the gateway's: {what}. Uncomment the properties below if they are right for
    every buyer of this activity. A constant may be one tenant's id or a load-test flag.
  zh: 活动 {activity} 中，守护进程的消息会与网关的不同：{what}。若下面的 properties 适用于该活动的所有用户，请取消注释。常量可能只是某个租户的编号或压测标记。
adopt.mark_property_fields:
  en: >-
    The properties below need {fields}, which the reservation in Redis does not have. Have the gateway store that there, or
    write a constant in its place.
  zh: 下面的 properties 需要 {fields}，而 Redis 的预占记录中没有。请让网关把它们写入预占记录，或改用常量。
adopt.mark_constants:
  en: >-
    These fields had the same value in every message read, so body uses it as a constant. Is it the same for every sale?
    {fields}
  zh: 这些字段在读到的所有消息中取值相同，body 中保留了该值。它们对每个秒杀都一样吗？{fields}
