# Sentences that the code puts together with texts.Say. `one` replaces `en` if {n} is 1.
# Programs read some of the English, so it must not change: the `account.*`, `buyers.*` and `reason.*` texts that head
# CSV columns, and `problem.away`, which is an Alertmanager label.

named:
  en: '{text} (`{name}`)'
  zh: '{text}（`{name}`）'
labelled:
  en: '{label}: {text}'
  zh: '{label}：{text}'
sentence:
  en: '{text}.'
  zh: '{text}。'
sale:
  en: activity {activity}, SKU {sku}, version {version}
  zh: 活动 {activity} / SKU {sku} / 版本 {version}
cause.two_values:
  en: Redis says `{redis}`, PostgreSQL says `{postgres}`
  zh: Redis 中为 `{redis}`，PostgreSQL 中为 `{postgres}`
entry.steps:
  en: What to do
  zh: 处理步骤
entry.wait:
  en: Can it wait?
  zh: 能否暂缓？
entry.repeat:
  en: '{n} buckets are affected. Repeat any step that covers only some of them: `reconciler task list --kind {kind}`.'
  zh: 共 {n} 个库存桶受影响。只覆盖其中一部分的步骤，请对其余的重复执行：`reconciler task list --kind {kind}`。
unknown.title:
  en: Unknown kind `{kind}`
  zh: 未知类型 `{kind}`
unknown.means:
  en: A newer release reported this, so its risk is not known here.
  zh: 由更新的版本上报，当前版本无法判断其风险。
past.step:
  en: >-
    The sale's retention has expired, so Redis has dropped it and the daemon can no longer reconcile or repair it. Fix the
    problem in the shop. Then run `reconciler task resolve {task} --reason "what you did"`.
  zh: 该秒杀已过保留期，Redis 已不再保存其数据，守护进程无法再对账或修复。请先在商城侧处理任务所述的问题，再运行 `reconciler task resolve {task} --reason "处理结果"`。
unknown.step:
  en: View it with the release that the daemon runs.
  zh: 请使用与守护进程相同的版本查看。
unknown.wait:
  en: Do not assume that it can wait.
  zh: 不要默认可以等。

# Runbooks
runbook.languages:
  en: English | [简体中文](zh-Hans/{page})
  zh: '[English](../{page}) | 简体中文'
runbook.halts:
  en: 'These kinds are halts: {kinds}.'
  zh: 这些类型属于熔断：{kinds}。
runbook.accept_always:
  en: 'You can always accept {kinds}.'
  zh: 随时可以接受的差异：{kinds}。
runbook.accept_closed:
  en: 'In a closed bucket, you can also accept {kinds}.'
  zh: 库存桶关闭后还可以接受：{kinds}。
runbook.next:
  en: Next steps of a transfer
  zh: 调拨的下一步
runbook.next_columns:
  en: '| `NEXT` | what the daemon does, or why |'
  zh: '| `NEXT` | 守护进程的动作或原因 |'
runbook.next_begin:
  en: Debit the donor.
  zh: 从调出桶扣减。
runbook.next_raise:
  en: Credit the receiver.
  zh: 给调入桶增加。
runbook.next_top_up:
  en: A failover reverted the debit. Repeat it.
  zh: 主从切换撤销了扣减，需要重做。
runbook.next_lower:
  en: A failover reverted the debit, and the donor has sold those units since. Take them back from the receiver.
  zh: 主从切换撤销了扣减，调出桶此后已售出这些库存，需要从调入桶收回。
runbook.next_cancel:
  en: A bucket was closed before anything moved, or both halves were reverted.
  zh: 库存移动之前有库存桶已关闭，或者两边都被撤销。
runbook.next_strand:
  en: A bucket was abandoned with units in transit. Only a roll can put them on sale.
  zh: 库存还在途中时有库存桶被放弃，只有切换版本才能重新开售。
runbook.next_wait:
  en: The transfer is blocked.
  zh: 调拨受阻。
runbook.next_rest:
  en: The transfer is complete.
  zh: 调拨已完成。
runbook.title:
  en: Runbooks
  zh: 处理手册
runbook.intro:
  en: >-
    Start with `reconciler status`. Then look up the [task or finding](tasks.md), its [cause](causes.md), or the alert
    below.
  zh: 先执行 `reconciler status --lang zh-Hans`，再查阅对应的[任务或对账差异](tasks.md)、[原因](causes.md)，或下表中的告警。
runbook.alert_columns:
  en: '| alert | severity | meaning |'
  zh: '| 告警 | 级别 | 含义 |'
runbook.rule:
  en: Rule
  zh: 告警规则
runbook.kinds:
  en: Tasks and findings
  zh: 任务与对账差异
runbook.kinds_intro:
  en: >-
    Words in capitals are placeholders. `reconciler task show TASK` prints these steps with the task and its sale filled
    in.
  zh: 命令中的大写单词是占位符。`reconciler task show TASK` 会输出同样的步骤，并填好任务号和秒杀参数。
runbook.by_cause:
  en: Follow the steps for the task's [cause](causes.md).
  zh: 先按任务的[原因](causes.md)处理。
runbook.causes:
  en: Causes
  zh: 原因速查
runbook.cause_columns:
  en: '| cause | meaning | what to do |'
  zh: '| 原因 | 含义 | 处理办法 |'

# The first line: can people buy?
selling.stopped:
  en: '{n} sales cannot sell.'
  one: 1 sale cannot sell.
  zh: '{n} 场秒杀无法下单。'
selling.nobody:
  en: Nobody can buy through the gateway service.
  zh: 所有用户都无法通过网关服务购买。
selling.lost_gateway:
  en: The missing instance is `{name}`.
  zh: 失联的实例是 `{name}`。
selling.failed_calls:
  en: 'Recent failures: `{calls}`.'
  zh: 最近失败的调用：`{calls}`。
selling.halted:
  en: Releasing is halted in {n} sales.
  one: Releasing is halted in 1 sale.
  zh: '{n} 场秒杀的释放已熔断。'
selling.paused:
  en: '{n} sales are paused.'
  one: 1 sale is paused.
  zh: '{n} 场秒杀已暂停。'
selling.unread:
  en: '{n} sales may be unable to sell.'
  one: 1 sale may be unable to sell.
  zh: '{n} 场秒杀可能无法下单。'
selling.no_orders:
  en: Buyers may be getting no orders.
  zh: 用户可能无法出单。
selling.open:
  en: '{n} sales are open.'
  one: 1 sale is open.
  zh: '{n} 场秒杀进行中。'
selling.sold_out:
  en: '{n} sales are sold out.'
  one: 1 sale is sold out.
  zh: '{n} 场秒杀已售罄。'
selling.soon:
  en: The next sale starts in {time}.
  zh: 下一场秒杀将在 {time}后开始。
selling.none:
  en: Nothing is on sale.
  zh: 当前没有进行中的秒杀。
selling.where:
  en: '{what} ({sale})'
  zh: '{what}（{sale}）'
selling.some_buckets:
  en: '{why} in {n} of {all} buckets'
  zh: '{why}，涉及 {all} 个桶中的 {n} 个'
selling.more:
  en: and {n} more
  zh: 另有 {n} 场

# The first line: buyers who wait
span.seconds:
  en: '{n} s'
  zh: '{n} 秒'
span.minutes:
  en: '{n} minutes'
  one: a minute
  zh: '{n} 分钟'
span.hours:
  en: '{n} hours'
  zh: '{n} 小时'
wait.buyers:
  en: '{n} buyers have waited up to {time} for their order'
  one: 1 buyer has waited {time} for an order
  zh: '{n} 位用户在等待出单，最长已等 {time}'
wait.no_answer:
  en: '{n} buyers have had no answer for up to {time}'
  one: 1 buyer has had no answer for {time}
  zh: '{n} 位用户尚无结果，最长已有 {time}'
wait.declined:
  en: The consumer created no order for {n} buyers.
  one: The consumer created no order for 1 buyer.
  zh: 消费者未给 {n} 位用户建单。
wait.come_back:
  en: The consumer created no order for {n} buyers. Unless it still does, their units come back when the reservations expire.
  one: The consumer created no order for 1 buyer. Unless it still does, the unit comes back when the reservation expires.
  zh: 消费者未给 {n} 位用户建单；若之后仍不建单，其库存将在预占过期后释放。
wait.delivered:
  en: '{n} messages were delivered and have no order; RocketMQ does not tell whether the consumer has finished with them.'
  one: 1 message was delivered and has no order; RocketMQ does not tell whether the consumer has finished with it.
  zh: '{n} 条消息已投递但没有订单；无法从 RocketMQ 得知消费者是否已处理完。'
consumer.measured:
  en: 'Consumer group `{group}`: {members}, backlog {lag} (measured {time} ago).'
  zh: 消费组 `{group}`：{members}，积压 {lag} 条（{time}前测得）。
consumer.undated:
  en: 'Consumer group `{group}`: {members}, backlog {lag}.'
  zh: 消费组 `{group}`：{members}，积压 {lag} 条。
consumer.members:
  en: '{n} members'
  one: 1 member
  zh: 在线消费者 {n} 个
consumer.members_unknown:
  en: members unknown
  zh: 在线消费者数量未知
consumer.unread:
  en: 'Consumer group `{group}` could not be checked: {why}.'
  zh: 无法检查消费组 `{group}`：{why}。
consumer.unmeasured:
  en: Consumer group `{group}` is unchecked, because no daemon has measured it lately.
  zh: 消费组 `{group}` 未检查：最近没有守护进程测量过它。
consumer.deserted:
  en: '{what}, so buyers of activity {activity} would get no order'
  zh: '{what}，活动 {activity} 的用户将无法成单'
wait.offline:
  en: No consumer of group `{group}` is online
  zh: 消费组 `{group}` 没有在线的消费者
wait.offline_step:
  en: >-
    Start the order consumer; its messages are safe. If it is running, read its log: `reconciler consume` leaves its group while its
    login, function or grant is broken, and logs why. Also check that its group is `{group}`, and correct `rocketmq.consumer_group` if not.
  zh: 启动订单消费者，消息不会丢。如果它已在运行，请查看其日志：登录、下单函数或授权有问题时，`reconciler consume` 会退出消费组并记录原因。另请确认其消费组是 `{group}`，否则修正 `rocketmq.consumer_group`。
wait.stuck:
  en: Group `{group}` has been stuck on its oldest message for {time}, and its backlog is {lag}
  zh: 消费组 `{group}` 卡在最早的一条消息上已有 {time}，积压 {lag} 条
wait.stuck_step:
  en: >-
    Run `reconciler doctor` first: if it names a wait in PostgreSQL, resolve that and leave the consumers running.
    If not, check the log of the order consumer of group `{group}`. If it repeats an SQLSTATE such as `23505`, `SK001` or `SK002` ("duplicate key", "no order can be created", "claimed by another order"),
    make the consumer or its order function follow `docs/reference/consumer.md`: an orderly consumer otherwise retries forever, even after a restart.
    Otherwise start it, or restart it if it hangs; its messages are safe.
  zh: 先执行 `reconciler doctor`：如果它指出 PostgreSQL 中存在等待，请解决该等待，不要重启或增加消费者。如果没有，查看消费组 `{group}` 的订单消费者日志。如果反复出现 SQLSTATE `23505`、`SK001` 或 `SK002`（`duplicate key`、`no order can be created`、`claimed by another order`）等错误，请按 `docs/reference/consumer.md` 修改消费者或其下单函数：顺序消费者会无限重试，重启也无效。否则，未运行则启动，卡住则重启；消息不会丢。
wait.behind:
  en: Group `{group}` is {n} messages behind
  one: Group `{group}` is 1 message behind
  zh: 消费组 `{group}` 积压 {n} 条消息
wait.online:
  en: '{behind} with {n} consumers online'
  one: '{behind} with 1 consumer online'
  zh: '{behind}，在线消费者 {n} 个'
wait.will_take:
  en: '{behind}, which will take about {time}'
  zh: '{behind}，预计还需约 {time}'
wait.behind_step:
  en: >-
    Run `reconciler doctor` first: if it names a wait in PostgreSQL, resolve that and leave the consumers running.
    If not, check that the order consumers of group `{group}` are running, and add more if the buyers should not wait that long.
  zh: 先执行 `reconciler doctor`：如果它指出 PostgreSQL 中存在等待，请解决该等待，不要重启或增加消费者。如果没有，确认消费组 `{group}` 的订单消费者在运行；如不希望用户等这么久，请增加消费者。
wait.queued:
  en: The consumer has not read their messages yet
  zh: 消费者尚未读取这些消息
wait.unsent:
  en: Their order messages have not been sent
  zh: 这些下单消息尚未发出
wait.unsent_step:
  en: >-
    Check that RocketMQ accepts messages, that the sale is not held, and that the job `scanner` succeeds: `reconciler
    doctor`, `reconciler job list`.
  zh: 确认 RocketMQ 能接收消息、该秒杀未暂停自动修复，且作业 `scanner` 运行正常：`reconciler doctor`、`reconciler job list`。
wait.lost:
  en: Their order messages were not found in RocketMQ
  zh: RocketMQ 中找不到这些下单消息
wait.lost_step:
  en: >-
    Check that `rocketmq.topic` and `rocketmq.key` are the gateway's: `reconciler doctor`. If they are,
    `fencer.lost_message` settles these reservations when they expire.
  zh: 确认 `rocketmq.topic` 和 `rocketmq.key` 与网关一致：`reconciler doctor`。若一致，这些预占过期后将按 `fencer.lost_message` 处理。
wait.retrying:
  en: The consumer is failing to process their messages
  zh: 消费者处理这些消息时失败
wait.dead:
  en: The consumer failed on their messages, and RocketMQ has stopped retrying
  zh: 消费者反复处理失败，RocketMQ 已停止重试
wait.dead_step:
  en: >-
    Run `reconciler doctor` first: if it names a wait in PostgreSQL, resolve that. If not, fix the error in the consumer's log.
    Once the reservations have expired, a task `dead_letter` offers to send the messages again.
  zh: 先执行 `reconciler doctor`：如果它指出 PostgreSQL 中存在等待，请解决该等待。如果没有，修复消费者日志中的错误。预占过期后，会有 `dead_letter` 任务供你重新发送这些消息。
wait.silent:
  en: The consumer took their messages but created no orders
  zh: 消费者已取走他们的消息，但没有建单
wait.halted:
  en: Their reservations have expired, but releasing is halted
  zh: 他们的预占已过期，但释放已熔断
wait.unknown:
  en: 'Their messages cannot be located: {why}'
  zh: 无法确定这些消息的去向：{why}
wait.doctor_step:
  en: 'Find out why the daemon cannot read RocketMQ: `reconciler doctor`.'
  zh: 排查守护进程为何读不到 RocketMQ：`reconciler doctor`。
wait.group_absent:
  en: No broker knows the consumer group `{group}`
  zh: 没有任何 Broker 认识消费组 `{group}`

# The first line: is money at risk?
money.double_sale:
  en: '{n} orders may be double sales.'
  one: 1 order may be a double sale.
  zh: '{n} 笔订单可能一货两卖。'
money.oversell:
  en: Stock may be oversold.
  zh: 存在超卖风险。
money.order_in_doubt:
  en: '{n} orders may be lost or wrong.'
  one: 1 order may be lost or wrong.
  zh: '{n} 笔订单可能丢失或有误。'
money.unguarded:
  en: A safeguard for the stock may not be in effect.
  zh: 有一项库存保护措施可能未生效。
money.buyers_wait:
  en: No overselling detected, but buyers may be waiting.
  zh: 未发现超卖，但可能有用户在等待出单。
money.stock_held:
  en: No overselling detected, but units remain unsold.
  zh: 未发现超卖，但有库存卖不出去。
money.lacking:
  en: Redis offers units that the shop does not have.
  zh: Redis 在售的库存多于商城实有库存。
money.unknown:
  en: The financial risk cannot be checked.
  zh: 暂时无法确认是否有资损。
money.unknown_detail:
  en: Nothing is released without evidence.
  zh: 证据不全时不会释放任何库存。
money.none:
  en: No financial risk detected.
  zh: 未发现资损风险。
money.compared:
  en: Redis and PostgreSQL were last reconciled {n} minutes ago.
  one: Redis and PostgreSQL were last reconciled a minute ago.
  zh: 最近一次对账在 {n} 分钟前。
money.just_compared:
  en: Redis and PostgreSQL were reconciled just now.
  zh: 刚刚完成对账。
money.not_compared:
  en: Redis and PostgreSQL have not been reconciled yet.
  zh: 尚未进行过对账。

# The first line: what do I do?
todo.some:
  en: '{n} things need you.'
  one: 1 thing needs you.
  zh: '{n} 项待处理。'
todo.leftovers:
  en: '{n} units of rolled versions are not on sale.'
  one: 1 unit of a rolled version is not on sale.
  zh: 已切换的版本中有 {n} 件库存未在售。
todo.not_urgent:
  en: Nothing is urgent.
  zh: 暂无紧急事项。
todo.none:
  en: Nothing needs you.
  zh: 无需处理。
todo.first:
  en: 'Next: {step}'
  zh: 下一步：{step}
call.worse:
  en: The flash sale needs you.
  zh: 秒杀需要人工处理。
call.spread:
  en: 'The incident has spread. Affected buyers or units: {n}. Activities: {activities}.'
  zh: 影响范围已扩大。受影响的用户或库存数：{n}。涉及活动：{activities}。
call.grown:
  en: 'The incident has grown. Affected buyers or units: {n}.'
  zh: 影响范围已扩大。受影响的用户或库存数：{n}。
call.reminder:
  en: 'Reminder: a sale is still paused.'
  zh: 提醒：有秒杀仍处于暂停状态。
call.better:
  en: Some problems are resolved.
  zh: 部分问题已恢复。
call.over:
  en: The incident is resolved.
  zh: 问题已恢复。
call.halt:
  en: 'Halt: {what}.'
  zh: 熔断：{what}。
call.halt_over:
  en: 'Halt lifted: {what}.'
  zh: 熔断已解除：{what}。
call.more:
  en: And {n} more.
  zh: 另有 {n} 项。
call.test:
  en: This is a test from `reconciler notify test`. Notifications about the flash sale will arrive here.
  zh: 这是 `reconciler notify test` 发出的测试消息。秒杀的告警会发到这里。
call.sender:
  en: Sent by {instance}. Run `reconciler status` for details.
  zh: 来自 {instance}。详情见 `reconciler status`。
problem.away:
  en: '{service} cannot be read'
  zh: '{service} 无法访问'
problem.away_step:
  en: '{service}: {why}. {remedy} `reconciler doctor` names the server.'
  zh: '{service}：{why}。{remedy}用 `reconciler doctor` 可查出是哪台服务器。'
problem.no_standby:
  en: PostgreSQL cannot commit, because a synchronous standby is not connected
  zh: 同步备库未连接，PostgreSQL 无法提交事务
problem.no_standby_step:
  en: >-
    Restore the standby that `synchronous_standby_names` requires; after a failover, the new primary needs one too.
    The waiting orders then commit, so leave the consumers running.
  zh: 请恢复 `synchronous_standby_names` 要求的备库；主从切换后，新主库同样需要备库。等待中的订单随后会提交，请勿停止消费者。
problem.no_writes:
  en: Redis refuses writes with `{code}`
  zh: Redis 拒绝写入，报错 `{code}`
problem.damaged:
  en: The sale's data in Redis is damaged
  zh: Redis 中的秒杀数据损坏
problem.paused:
  en: The sale is paused
  zh: 秒杀已暂停
problem.rebuilding:
  en: The sale's rebuild is running or was interrupted
  zh: 秒杀正在重建，或重建已中断
problem.rebuilt_imported:
  en: The sale was rebuilt, and waits for the shop to resume it
  zh: 秒杀已重建，等待商城恢复
problem.uncompleted:
  en: The rebuilt sale still answers SYSTEM_BUSY
  zh: 重建后的秒杀仍在返回 SYSTEM_BUSY
problem.uncompleted_step:
  en: A daemon in `act` mode ends that within 15 seconds. If it lasts, run `{command}`.
  zh: 处于 `act` 模式的守护进程会在 15 秒内解决。如果持续存在，请执行 `{command}`。
problem.no_current:
  en: Gateways cannot read which version is on sale
  zh: 网关无法读取当前售卖的版本
problem.no_current_step:
  en: >-
    Redis no longer has a readable key `{key}`, so gateways that start now may sell nothing. Set it to the version that is on sale.
    Its last known value is {version}.
  zh: Redis 中已读不到键 `{key}`，此时启动的网关可能无法售卖。请将其设为正在售卖的版本，该键最后一次读到的值为 {version}。
problem.paused_unrecorded:
  en: The sale was paused in Redis, and there is no record of who did it
  zh: 秒杀已在 Redis 中被暂停，但没有暂停人的记录
problem.paused_step:
  en: Ask whoever paused the sale whether it can resume. Then run `reconciler scope resume {flags}`.
  zh: 先与暂停人确认可以恢复，再执行 `reconciler scope resume {flags}`。
problem.rolling:
  en: A roll is in progress
  zh: 正在切换版本
problem.rolling_step:
  en: Wait for the roll to finish.
  zh: 等待版本切换完成。
problem.roll_unfinished:
  en: An unfinished roll has stopped the sale
  zh: 版本切换未完成，秒杀已停售
problem.roll_step:
  en: 'Finish the roll: `{command}`.'
  zh: 完成版本切换：`{command}`。
problem.roll_own_table:
  en: If you have your own stock table, first move the unsold units to the new version there.
  zh: 如使用自有库存表，请先在表中将未售库存转入新版本。
problem.roll_abort:
  en: To resume the old version instead, run `reconciler scope roll --activity {activity} --abort`.
  zh: 如需恢复旧版本，请改为执行 `reconciler scope roll --activity {activity} --abort`。
problem.roll_slow:
  en: The roll is still running, so check its terminal first, and stop it if it is stuck.
  zh: 版本切换仍在运行，请先查看其终端；若已卡住，将其终止。
problem.not_opened:
  en: The sale was never opened
  zh: 秒杀尚未开放
problem.not_opened_step:
  en: Repeat the `reconciler scope create` or `reconciler scope roll` that was interrupted.
  zh: 重新执行中断的 `reconciler scope create` 或 `reconciler scope roll`。
problem.replaced:
  en: Gateways use version {current}, which does not sell this SKU now
  zh: 网关当前使用版本 {current}，而该版本此刻不售卖这个 SKU
problem.replaced_step:
  en: 'Check the versions: `reconciler scope list --activity {activity}`. Close this one only if it is not meant to sell.'
  zh: 核对各版本：`reconciler scope list --activity {activity}`。确认本版本不应售卖后，再将其关闭。
problem.drift:
  en: The last reconciliation found a difference between Redis and PostgreSQL
  zh: 最近一次对账发现 Redis 与 PostgreSQL 不一致
problem.drift_step:
  en: >-
    See the difference: `reconciler report show {run}`. Unless it clears, a daemon opens a task for it within three
    reconciliations.
  zh: 查看差异：`reconciler report show {run}`。如果差异没有消失，守护进程会在三次对账内为其生成任务。
problem.found_step:
  en: 'Reconcile again, repair what is safe and open tasks for the rest: `reconciler reconcile --deep --repair`.'
  zh: 重新对账，自动修复能安全处理的部分，其余生成任务：`reconciler reconcile --deep --repair`。
problem.incomplete:
  en: The last reconciliation could not read everything
  zh: 最近一次对账数据不完整
problem.incomplete_step:
  en: 'The cause may be over, so run `reconciler reconcile`. If that is incomplete too, fix what it cannot read. For the earlier result, run `reconciler report show {run}`.'
  zh: 原因可能已消除，请执行 `reconciler reconcile`。若数据仍不完整，请排除它指出的原因。查看上一次的结果：`reconciler report show {run}`。
problem.lost_commits:
  en: PostgreSQL has lost recent commits
  zh: PostgreSQL 丢失了最近的提交
problem.lost_commits_incomplete:
  en: Only a complete reconciliation rules out lost orders.
  zh: 只有完整的对账才能排除订单丢失。
problem.lost_commits_search:
  en: To find lost orders, run `reconciler reconcile --deep`. The next quick reconciliation also looks for them, but not in closed or long-ended sales.
  zh: 要查找丢失的订单，请执行 `reconciler reconcile --deep`。下一次快速对账也会查找，但不包括已关闭或早已结束的秒杀。
problem.lost_commits_step:
  en: Check your recent payments and cancellations.
  zh: 请核对最近的支付和取消记录。
problem.server_changed:
  en: PostgreSQL has failed over, been restored or been replaced, and has not been checked for lost commits yet
  zh: PostgreSQL 发生了主从切换、被恢复或被替换，尚未检查是否丢失提交
problem.server_changed_step:
  en: 'Check again in a minute. If this lasts, find the error: `reconciler job list`.'
  zh: 请一分钟后再看。若仍未消除，请查看错误：`reconciler job list`。
problem.unreconciled_change:
  en: PostgreSQL has failed over, been restored or been replaced since the last complete reconciliation
  zh: 上一次完整对账之后，PostgreSQL 发生了主从切换、被恢复或被替换
problem.unreconciled_change_step:
  en: To rule out lost orders, run `reconciler reconcile --deep`. The next quick reconciliation also looks for them, but not in closed or long-ended sales.
  zh: 要排除订单丢失，请执行 `reconciler reconcile --deep`。下一次快速对账也会查找，但不包括已关闭或早已结束的秒杀。
problem.not_comparing:
  en: The last three quick reconciliations did not run
  zh: 最近三次快速对账都没有执行
problem.evicts:
  en: Redis has evicted keys since the last deep reconciliation, so reservations may be lost
  zh: 上次深度对账之后 Redis 淘汰过键，可能有预占丢失
problem.evicts_step:
  en: 'Redis has evicted keys. Set its `maxmemory-policy` to `noeviction`, then restore what was lost: `reconciler reconcile --deep --repair`.'
  zh: Redis 淘汰过键。请将其 `maxmemory-policy` 设为 `noeviction`，再恢复丢失的数据：`reconciler reconcile --deep --repair`。
problem.old_evictions:
  en: Redis evicted keys before it was first monitored, and no deep reconciliation has checked the sales since
  zh: Redis 在纳入监控之前淘汰过键，此后尚未完成深度对账
problem.old_evictions_step:
  en: 'The daemon checks earlier Redis evictions with a deep reconciliation. If that job is off, paused or failing, run `reconciler reconcile --deep --repair`.'
  zh: 守护进程会通过深度对账核查 Redis 此前的键淘汰。若深度对账已关闭、暂停或失败，请执行 `reconciler reconcile --deep --repair`。
problem.broker_disk:
  en: >-
    The disk of broker `{broker}` is {percent} % full. Above 85 % a broker deletes unread messages, and above 90 % it
    rejects new ones
  zh: Broker `{broker}` 的磁盘已用 {percent}%。超过 85% 时 Broker 会删除未消费的消息，超过 90% 时不再接收消息
problem.observes:
  en: The daemon is in `observe` mode and makes no repairs
  zh: 守护进程处于 `observe` 模式，不做任何修复
problem.observes_step:
  en: >-
    The daemon makes no repairs in `observe` mode. Fix this manually or switch to act mode; `reconciler mode show` shows
    what set the mode.
  zh: '`observe` 模式下守护进程不做任何修复。请自行处理，或切换到 `act` 模式；`reconciler mode show` 会说明当前模式的来源。'
problem.held:
  en: 'The sale is held by {by}, so the daemon is not repairing it: {reason}'
  zh: '{by} 已暂停该秒杀的自动修复：{reason}'
problem.held_step:
  en: Ask {by} whether the hold can be lifted. Then run `reconciler scope unhold {flags}`.
  zh: 先与 {by} 确认可以恢复自动修复，再执行 `reconciler scope unhold {flags}`。
problem.paused_by:
  en: The sale was paused by {by}
  zh: 秒杀已被 {by} 暂停
problem.paused_by_step:
  en: Ask {by} whether the sale can resume. Then run `reconciler scope resume {flags}`.
  zh: 先与 {by} 确认可以恢复，再执行 `reconciler scope resume {flags}`。
harm.without_unit:
  en: '{n} active orders have no unit in Redis'
  one: 1 active order has no unit in Redis
  zh: '{n} 笔有效订单在 Redis 中没有对应库存'
harm.without_unit_step:
  en: >-
    Such an order gets the next unit that becomes available. If none will, cancel the order, or add stock: `reconciler scope
    supply {flags} --add N --reason "why"`.
  zh: 这类订单会优先获得下一件释放的库存。如果不会再有库存释放，请取消订单，或追加库存：`reconciler scope supply {flags} --add N --reason "理由"`。
harm.without_unit_closed_step:
  en: >-
    The version is closed, so no stock can be added to it. Cancel such an order, or run `reconciler reconcile {flags} --deep
    --repair` and follow the task that it opens.
  zh: 该版本已关闭，无法再追加库存。请取消这类订单，或执行 `reconciler reconcile {flags} --deep --repair`，再按它生成的任务处理。
harm.restore_step:
  en: >-
    The orders are valid, but Redis has lost their reservations and may sell their units again. Restore them in `act` mode:
    `reconciler reconcile --deep --repair`.
  zh: 这些订单有效，但 Redis 丢失了它们的预占，库存可能被再次售出。请在 `act` 模式下恢复预占：`reconciler reconcile --deep --repair`。
harm.lacking:
  en: For {time}, Redis has offered {n} units that the shop does not have, so their buyers will be rejected
  one: For {time}, Redis has offered 1 unit that the shop does not have, so its buyer will be rejected
  zh: Redis 比商城多出 {n} 件可售库存，已有 {time}，抢到的用户将无法出单
harm.unsold:
  en: '{n} units available in the shop have been off sale for {time}'
  one: 1 unit available in the shop has been off sale for {time}
  zh: 商城有 {n} 件剩余库存无法售卖，已有 {time}
harm.lacking_step:
  en: >-
    Regular orders or write-offs may be taking units from the sale's stock row faster than Redis follows. Run
    `reconciler reconcile {flags}`, and follow its advice.
  zh: 普通订单或报损可能正在占用该秒杀的库存，且快于 Redis 的跟随速度。请运行 `reconciler reconcile {flags}`，并按其建议处理。
harm.doctor_step:
  en: >-
    The cause is unknown. Run `reconciler doctor`, and check below the summary in `reconciler status` for what is blocking
    the units.
  zh: 原因不明。请运行 `reconciler doctor`，并在 `reconciler status` 的输出中查看这些库存在等什么。
harm.throttled_step:
  en: >-
    The daemon is throttling its releases so that purchases stay fast. They speed up when buyer traffic falls, or when Redis
    gets more CPU time. If the backlog does not shrink, check below the summary in `reconciler status` for what is blocking it.
  zh: 为保障下单速度，守护进程已对库存释放限速。用户流量回落或 Redis 获得更多 CPU 后会加快。如果积压没有减少，请在 `reconciler status` 的输出中查看这些库存在等什么。
problem.no_daemon:
  en: No daemon is active
  zh: 没有守护进程在工作
problem.no_daemon_step:
  en: 'Start the daemon, or stuck reservations stay stuck: `systemctl start reconciler` or `reconciler run`.'
  zh: 启动守护进程，否则卡住的预占无人处理：`systemctl start reconciler` 或 `reconciler run`。
problem.switched:
  en: Repairs were switched off by {by}
  zh: '{by} 已切换为只观察模式'
problem.switched_step:
  en: Ask {by} whether repairs can resume. Then run `reconciler mode act --reason "why"`.
  zh: 先与 {by} 确认可以恢复，再执行 `reconciler mode act --reason "理由"`。
problem.job_paused:
  en: Job `{job}` was paused by {by}
  zh: 作业 `{job}` 已被 {by} 暂停
problem.job_paused_step:
  en: Ask {by} whether the job can resume. Then run `reconciler job resume {job}`.
  zh: 先与 {by} 确认可以恢复，再执行 `reconciler job resume {job}`。
problem.gateways_unchecked:
  en: A fault of Redis has kept the daemon from checking the gateways
  zh: Redis 故障导致守护进程无法检查网关
problem.gateways_unchecked_step:
  en: 'A fault of Redis has kept the daemon from checking the gateways. If this lasts, run `reconciler doctor`.'
  zh: Redis 故障导致守护进程无法检查网关。若持续存在，请运行 `reconciler doctor`。
problem.suspended:
  en: 'The order view is suspended: releasing is halted, and buyers may not hear of their orders'
  zh: 订单视图已暂停：释放已停止，用户可能查不到自己的订单
problem.suspended_step:
  en: Finish the schema change, and run `reconciler migrate evidence --resume`.
  zh: 完成表结构变更后，执行 `reconciler migrate evidence --resume`。
problem.suspended_task:
  en: Then see task {task}, because the order trigger cannot be checked during a suspension.
  zh: 暂停期间无法检查订单触发器，恢复后请查看任务 {task}。
problem.fence_is_back:
  en: The order trigger and the order view work again, but an order may have bypassed them meanwhile
  zh: 订单触发器和订单视图已恢复正常，但此前可能有订单绕过了它们
problem.unsearched:
  en: The search for unregistered sales failed, so a sale may be unmonitored
  zh: 查找未登记的秒杀失败，可能有秒杀无人看护
problem.unsearched_step:
  en: Fix the error shown at the end of `reconciler status`. To disable this search, set `scopes.discover` to `off`.
  zh: 排除 `reconciler status` 最后给出的错误。如不需要这项查找，将 `scopes.discover` 设为 `off`。
problem.detector_fails:
  en: A detector of the job `{job}` has failed, so some problems may go unreported
  zh: 作业 `{job}` 中有检测器运行失败，部分问题可能漏报
problem.detector_fails_step:
  en: 'Find and fix the error: `reconciler job list`. The rest of the job keeps running.'
  zh: 查看错误并排除原因：`reconciler job list`。该作业的其余部分仍在运行。
problem.jobs_fail:
  en: 'The daemon cannot work: for over a minute, no run of `{jobs}` has succeeded'
  zh: 守护进程无法工作：`{jobs}` 已超过一分钟没有成功运行
problem.jobs_fail_step:
  en: 'Find and fix the error: `reconciler job list`. If its cause is over, wait for the next run. A job with neither an error nor a recent success is hung: restart the daemon.'
  zh: 查看错误并排除原因：`reconciler job list`。若原因已消除，等待下一次运行即可。既没有报错、近期也未成功的作业是卡住了，请重启守护进程。
problem.just_begun:
  en: The daemon has just started, and has not checked everything yet
  zh: 守护进程刚刚启动，尚未完成全部检查
problem.just_begun_step:
  en: Check again in a minute. The daemon has just started, and has not checked everything yet.
  zh: 请一分钟后再看。守护进程刚刚启动，尚未完成全部检查。
problem.not_looking:
  en: The daemon has not recently checked for waiting buyers or unsold units
  zh: 守护进程近期没有检查是否有用户在等待、是否有库存卖不出去
problem.not_looking_step:
  en: >-
    Check that the jobs `first-look` and `harms` are running: `reconciler job list`. Upgrade the daemon if one is missing,
    or restart it if one is hung.
  zh: 查看作业 `first-look` 和 `harms` 是否在运行：`reconciler job list`。缺少作业的守护进程需要升级，卡住的需要重启。
problem.returns_blocked:
  en: 'The units of {n} cancelled orders have been kept from sale for up to {time}: {why}'
  one: 'The unit of 1 cancelled order has been kept from sale for {time}: {why}'
  zh: '{n} 笔已取消订单的库存无法退回，最长已有 {time}：{why}'

# What the daemon does next with a reservation
next.unread:
  en: 'nothing: the reservation cannot be read'
  zh: 不处理：无法读取该预占
next.unread_when:
  en: once Redis is reachable again
  zh: Redis 恢复后
next.scope_lost:
  en: 'nothing: Redis has lost the bucket'
  zh: 不处理：Redis 已丢失该库存桶
next.postgres_only:
  en: 'nothing: it exists only in PostgreSQL, and its outcome is final'
  zh: 不处理：仅 PostgreSQL 中有记录，结果已确定
next.postgres_only_why:
  en: its sale is past its retention, is not registered, or was not searched
  zh: 所属秒杀已过保留期、未登记，或不在本次查询范围内
next.unknown:
  en: no record found
  zh: 未查到任何记录
next.unknown_why:
  en: not every service answered
  zh: 部分服务无响应
next.restore:
  en: restores it from its order
  zh: 根据订单恢复预占
next.paid_late:
  en: gives its order the next free unit, if there is one
  zh: 如有空闲库存，优先分配给该订单
next.paid_late_why:
  en: 'a late payment: the order was paid after its unit was returned'
  zh: 延迟支付：订单在其库存退回之后才支付
next.paid_late_when:
  en: whenever a unit is free; `reconciler status` says whether the shop has the goods
  zh: 一有空闲库存即分配；商城是否有货，见 `reconciler status`
next.cancelled:
  en: 'nothing: its order is cancelled'
  zh: 不处理：订单已取消
next.cancelled_why:
  en: Redis has no record of it, which is normal once its unit was returned
  zh: Redis 中已无记录；库存退回后本就如此
next.gone:
  en: 'nothing: Redis has lost the reservation, and no order needs it'
  zh: 不处理：Redis 中已无该预占，也没有订单需要它
next.gone_why:
  en: Redis has no record of it, and PostgreSQL has no active order
  zh: Redis 中没有记录，PostgreSQL 中也没有有效订单
next.gone_when:
  en: '`reconciler reconcile --deep` tells whether a unit is still held for it'
  zh: 可用 `reconciler reconcile --deep` 确认它是否仍占用库存
next.contradiction:
  en: 'nothing automatically. CONTRADICTION: {what}'
  zh: 不会自动处理。两边数据矛盾：{what}
next.by_repair:
  en: 'with the next repair: `reconciler reconcile --deep --repair`'
  zh: 下次对账修复时：`reconciler reconcile --deep --repair`
next.by_person:
  en: >-
    once an operator has decided: `reconciler task list --kind {kind}`; if there is no task yet, `reconciler reconcile
    --deep --repair` opens it
  zh: 等待人工决定：`reconciler task list --kind {kind}`；还没有任务时，用 `reconciler reconcile --deep --repair` 生成
next.finished:
  en: 'nothing: it is finished (`{status}`)'
  zh: 无需处理：已了结（`{status}`）
next.unindex:
  en: 'removes it from the indexes: it is finished (`{status}`)'
  zh: 从索引中清除：已了结（`{status}`）
next.ordered:
  en: marks it as ordered; no stock moves
  zh: 标记为已成单，库存不变
next.compensate:
  en: releases its unit; an order can no longer be created
  zh: 回补库存，该预占不会再成单
next.release:
  en: blocks any order for it, then releases its unit; an order that commits first wins
  zh: 先设禁单标记，再回补库存；若订单抢先落库则以订单为准
next.send:
  en: sends its order message
  zh: 补发下单消息
next.resend:
  en: resends its lost order message (resend {n} of {most})
  zh: 重发丢失的下单消息（第 {n} 次，最多 {most} 次）
next.asks:
  en: 'waits for an operator: {what}'
  zh: 等待人工处理：{what}
next.waits:
  en: waits and checks again
  zh: 暂不处理，稍后再检查
next.row:
  en: '{why} (row {row} of the decision table)'
  zh: '{why}（决策表第 `{row}` 行）'
next.consumed:
  en: the consumer took the message but has created no order yet
  zh: 消费者已取走消息，但尚未建单
next.other_cause:
  en: the recorded reason is `{cause}`
  zh: 记录的原因为 `{cause}`
next.unindexed:
  en: never, since it is not in any index; `reconciler reconcile --deep --repair` reindexes it
  zh: 不在任何索引中，不会被处理；可用 `reconciler reconcile --deep --repair` 补回
next.soon:
  en: in the next pass of `{job}`, within {every}
  zh: '`{job}` 作业的下一轮，{every} 之内'
next.later:
  en: when it is due, in {due}; `{job}` runs every {every}
  zh: '{due}后到期；`{job}` 作业每 {every} 运行一次'
next.seconds:
  en: '{n} seconds'
  one: a second
  zh: '{n} 秒'
next.minutes:
  en: '{n} minutes'
  zh: '{n} 分钟'
next.again:
  en: if nothing has changed by then, again {after} later
  zh: 届时仍无变化，则再过 {after}重新检查
held.scope:
  en: 'the bucket is held: no job touches it until `reconciler scope unhold`'
  zh: 库存桶已暂停自动修复：执行 `reconciler scope unhold` 之前不会处理
held.mode:
  en: '{mode}: nothing is changed'
  zh: '{mode}：不会改动任何数据'
held.postgres:
  en: 'PostgreSQL is unreachable: nothing is sent, marked or released'
  zh: PostgreSQL 无响应：补发、标记和释放都已停止
held.no_daemon:
  en: 'no daemon holds the lease: nothing happens until one runs'
  zh: 没有守护进程持有租约：启动之前不会处理
held.job:
  en: 'job `{job}` is paused by {by}: `reconciler job resume {job}`'
  zh: 作业 `{job}` 已被 {by} 暂停：`reconciler job resume {job}`
held.halt:
  en: 'releases are halted by task {task}: `reconciler task show {task}`'
  zh: 释放已因任务 {task} 熔断：`reconciler task show {task}`
held.task:
  en: 'task {task} is open ({what}): `reconciler task show {task}`'
  zh: 任务 {task} 尚未了结（{what}）：`reconciler task show {task}`
held.until:
  en: not while task {task} is open; after that, {when}
  zh: 任务 {task} 了结之后：{when}
held.fence:
  en: 'releases are waiting for the order trigger: `reconciler doctor`'
  zh: 禁单标记机制未就绪，释放暂停：`reconciler doctor`
mode.act:
  en: mode is act
  zh: 当前为执行模式
mode.observe:
  en: mode is observe in the settings
  zh: 配置为只观察模式
mode.unread:
  en: mode counts as observe, since its switch cannot be read
  zh: 读不到模式开关，按只观察处理
mode.switched:
  en: mode was switched to observe by {by} at {at} ({reason})
  zh: '{by} 已于 {at} 切换为只观察（{reason}）'
mismatch.value:
  en: '`{field}` is `{reserved}` in the reservation, but `{found}` in the {row}'
  zh: 预占的 `{field}` 为 `{reserved}`，{row}中却是 `{found}`
mismatch.user:
  en: the {row} names another user than the reservation
  zh: '{row}与预占的用户不是同一人'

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
halt.recurs:
  en: >-
    This halt has recurred after an approved release: the consumer has left {share}% of the buyers in activity {activity} unanswered.
    If it declines them deliberately, have it call `seckill.reject_reservation`, or raise `fencer.max_release.percent` to
    {percent} and reload the daemon. Then approve the release of those who are still waiting. Otherwise, fix the consumer and resend.
  zh: 批准释放后熔断再次出现：活动 {activity} 有 {share}% 的用户未得到消费者的答复。如果是有意拒单，请让消费者调用 `seckill.reject_reservation`，或将 `fencer.max_release.percent` 调高到 {percent} 并重新加载守护进程配置，然后批准释放仍在等待的预占。否则请修复消费者后重发。
halt.limit_off:
  en: A limit of 100 no longer detects a faulty consumer, so prefer explicit rejections.
  zh: 上限设为 100 后将无法再发现消费者故障，建议优先采用明确拒单。
approval.resend_differs:
  en: >-
    The daemon's message differs from the gateway's: {differences}. If the consumer depends on that, these buyers get no
    order. Apply the message settings that `reconciler doctor` suggests, restart the daemon, and then resend.
  zh: 守护进程的消息与网关的不一致：{differences}。如果消费者依赖这些内容，这些用户仍然无法成单。请按 `reconciler doctor` 的建议修改消息配置，重启守护进程后再重发。
approval.restock_unknown:
  en: 'the restock cannot be checked without the sold counter in `seckill.stock_evidence`: {error}'
  zh: 没有 `seckill.stock_evidence` 中的已售计数，无法核对库存是否已回补：{error}
approval.layout_unknown:
  en: >-
    the restock cannot be checked, because the stock layout after the roll is unknown. If each version has its own stock row, run
    `reconciler scope roll {flags} --stock-layout separate`. If one row serves all versions, run
    `reconciler scope roll {flags} --stock-layout shared`. Then approve again
  zh: 切换版本后的库存布局未知，无法核对库存是否已回补。如果每个版本各有一行库存，请执行 `reconciler scope roll {flags} --stock-layout separate`；如果所有版本共用一行，请执行 `reconciler scope roll {flags} --stock-layout shared`。然后重新批准
approval.layout_unknown_without_row:
  en: >-
    the restock cannot be checked, because this version has no stock row and the stock layout after the roll is unknown. If one row serves
    all versions, run `reconciler scope roll {flags} --stock-layout shared` and approve again. If each version had its own row, stating that
    does not allow the release. Keep the units reserved instead: `reconciler task approve {task} --action accept --reason "why"`
  zh: 该版本没有库存行，且切换版本后的库存布局未知，无法核对库存是否已回补。如果所有版本共用一行，请执行 `reconciler scope roll {flags} --stock-layout shared`，然后重新批准。如果每个版本原本各有一行，即使声明该布局也无法释放，请改为保持库存占用：`reconciler task approve {task} --action accept --reason "理由"`
approval.row_replaced:
  en: >-
    the restock cannot be checked, because the stock layout is recorded as shared, but the row's total of {total} is that of the newest version
    alone. If the shop has replaced the row, run `reconciler scope roll {flags} --stock-layout separate`. If it has lowered the total, run
    `reconciler reconcile` and follow its advice until Redis matches the row. Then approve again. If the row was replaced, the units of an
    earlier version cannot be released. Keep them reserved: `reconciler task approve {task} --action accept --reason "why"`
  zh: 库存布局记录为共用一行，但该行的总量 {total} 只等于最新版本的库存，无法核对库存是否已回补。如果商城已替换该行，请执行 `reconciler scope roll {flags} --stock-layout separate`；如果商城调低了总量，请执行 `reconciler reconcile` 并按其建议操作，直到 Redis 与该行一致。然后重新批准。如果该行已被替换，较早版本的库存无法释放，请保持其占用：`reconciler task approve {task} --action accept --reason "理由"`
approval.no_own_counter:
  en: >-
    the restock cannot be checked, because the stock view has no counter of this sale alone. Accept the loss:
    `reconciler task approve {task} --action accept --reason "why"`.
  zh: 库存视图中没有只统计本场秒杀的计数，无法核对库存是否已回补。请接受损失：`reconciler task approve {task} --action accept --reason "理由"`。
approval.no_own_counter_add:
  en: 'Then replace the lost units from your spare ones: `reconciler scope supply {flags} --add UNITS --reason "why"`'
  zh: 然后用多余的库存补上损失的件数：`reconciler scope supply {flags} --add UNITS --reason "理由"`
approval.no_own_counter_follow:
  en: 'If the orders were restocked, then put their units back on sale: `reconciler scope supply {flags} --follow --reason "why"`'
  zh: 如果这些订单的库存已回补，再把它们重新放出售卖：`reconciler scope supply {flags} --follow --reason "理由"`
approval.not_restocked:
  en: the unit may not be restocked, because the shop counts {sold} units as sold and has {active} active orders; correct its stock or restore the orders
  zh: 库存可能尚未回补：商城已售计数为 {sold}，有效订单为 {active} 笔；请修正商城库存或恢复订单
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
  en: Cancel any orders that a restore has revived, or raise the total in the shop's stock table by {units}, then approve again.
  zh: 请重新取消因数据库恢复而复活的订单，或把商城库存表中的总量调高 {units} 件，然后重新批准。
approval.resend_repeat_addition:
  en: >-
    Redis has more stock than PostgreSQL records. If a restore has undone a stock addition, repeat it with `reconciler scope supply {flags}
    --add {units} --reason "why"`; if the shop has its own stock table, raise that total by {units} first. Cancel any orders that the restore
    has revived, then approve again.
  zh: Redis 中的库存多于 PostgreSQL 的记录。如果数据库恢复撤销了一次追加库存，请用 `reconciler scope supply {flags} --add {units} --reason "理由"` 重做；使用自有库存表时，请先把其总量调高 {units} 件。重新取消因恢复而复活的订单，然后重新批准。
approval.resend_fit:
  en: The stock now covers {fit} of the lost orders.
  zh: 现有库存可承接 {fit} 笔丢失的订单。
approval.resend_beyond_stock:
  en: The shop's stock of SKU {sku} in activity {activity} is {n} short of its waiting buyers, so the consumer will reject some. If the goods exist, raise the shop's total first.
  zh: 活动 {activity} 的 SKU {sku} 的商城库存比等待中的用户少 {n} 件，消费者会拒绝其中一部分。如确有货源，请先调高商城的库存总量。
approval.resend_competes:
  en: 'New buyers can still take the stock that these orders need. Pause the sale until the orders exist: `reconciler scope pause {flags}`.'
  zh: 新用户仍可能抢走这些订单所需的库存。请先暂停秒杀，待订单生成后再恢复：`reconciler scope pause {flags}`。
approval.resend_stock_unknown:
  en: >-
    `seckill.stock_evidence` does not show this sale, so the shop's stock was not checked. Make sure that it covers these orders, because a
    buyer who is rejected as out of stock stays rejected. A restore also undoes stock additions and cancellations.
  zh: '`seckill.stock_evidence` 中没有该秒杀，因此未核对商城库存。请确认库存足以承接这些订单：因缺货被拒的用户无法再挽回。数据库恢复也会撤销此前的库存追加和订单取消。'
approval.resend_unchecked:
  en: The daemon's message could not be compared with the gateway's. If these buyers get no order, run `reconciler doctor`.
  zh: 未能比对守护进程与网关的消息。如果这些用户仍未成单，请执行 `reconciler doctor`。
approval.release_silent:
  en: once the reservation has expired, block any order for it and release its unit; the buyer loses the purchase
  zh: 预占过期后设禁单标记并回补库存；该用户将失去本次购买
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
  en: Bucket {bucket} is on hold. Once the hold can be lifted, run `reconciler scope unhold {flags} --reason "why"`, and approve again
  zh: 桶 {bucket} 已暂停自动修复。确认可以恢复后，请执行 `reconciler scope unhold {flags} --reason "理由"`，然后再次批准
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
  en: 'the bucket is `{state}`: pause it first with `reconciler scope pause {flags}`, then check again'
  zh: 该桶状态为 `{state}`：请先执行 `reconciler scope pause {flags}`，再重新查看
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
    lost, see `docs/operate/stock.md#rules-for-transfers`
  zh: 该桶按 {n} 件计，各桶合计将达 {sum} 件，超过分配的 {allocated} 件：可能丢失了调拨记录，参见 `docs/operate/stock.md#rules-for-transfers`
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
    the stock is unchanged. Approve what is left of the task, then run `reconciler scope resume {flags}`
  zh: 其中 {n} 件被不在索引中的待判定预占占用，例如 `{id}`。已重建索引，库存未改动。请批准任务中剩余的修复，再执行 `reconciler scope resume {flags}`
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

# Rebuilding a lost sale
rebuild.confirm:
  en: >-
    Approve only if PostgreSQL `{postgres}` has all orders, and the gateways use Redis `{redis}`. The daemon cannot check
    either. An old Redis must never serve buyers at the same time.
  zh: 仅当 PostgreSQL `{postgres}` 包含全部订单，且网关使用的是 Redis `{redis}` 时才可批准，守护进程无法核实这两点。旧的 Redis 绝不能同时对用户提供服务。
rebuild.others_lost:
  en: '{n} other activities are still lost, such as {activity}, and their buyers cannot buy. Rebuild each: `reconciler task list --kind config_missing`'
  one: 'Activity {activity} is still lost, and its buyers cannot buy. Rebuild it too: `reconciler task list --kind config_missing`'
  zh: '另有 {n} 个活动仍未恢复（如 {activity}），其用户无法购买。请逐一重建：`reconciler task list --kind config_missing`'
rebuild.damaged:
  en: 'Another bucket of this version is damaged, and cannot be recounted beside a lost one. Delete its damaged key in Redis, and approve again, which rebuilds it too: {error}'
  zh: '该版本的另一个库存桶已损坏，在有桶丢失时无法重新盘点。请在 Redis 中删除其损坏的键，再次批准即可一并重建：{error}'
rebuild.interrupted:
  en: An earlier rebuild was interrupted, or could not finish. Approving continues it.
  zh: 之前的重建被中断或未能完成，批准后将继续。
rebuild.nothing:
  en: Activity {activity} has no lost bucket to rebuild.
  zh: 活动 {activity} 没有需要重建的库存桶。
rebuild.refused:
  en: No sale of activity {activity} can be rebuilt yet.
  zh: 活动 {activity} 暂时没有可以重建的秒杀。
rebuild.planned:
  en: >-
    {count} of {n} sales of activity {activity} can be rebuilt. Queued buyers get their orders first, so fewer units may be
    available.
  one: >-
    {count} of {n} sale of activity {activity} can be rebuilt. Queued buyers get their orders first, so fewer units may be
    available.
  zh: 活动 {activity} 的 {n} 个秒杀中有 {count} 个可以重建。排队中的用户会先出单，因此可售库存可能更少。
rebuild.done:
  en: Rebuilt and verified {count} of {n} sales of activity {activity}.
  one: Rebuilt and verified {count} of {n} sale of activity {activity}.
  zh: 活动 {activity} 的 {n} 个秒杀中，{count} 个已重建并通过校验。
rebuild.numbers:
  en: of the {units} units in the version's rebuilt buckets, {sold} are sold and {left} available
  zh: 该版本重建的库存桶共 {units} 件，已售 {sold} 件，可售 {left} 件
rebuild.open:
  en: open
  zh: 开放
rebuild.stays:
  en: bucket {bucket} stays `{state}`
  zh: 库存桶 {bucket} 保持 `{state}`
rebuild.imported:
  en: paused until the shop resumes it, because it is imported
  zh: 该秒杀为导入，保持暂停，等待商城恢复
rebuild.imported_fields:
  en: Restore any fields that your own tool adds to `meta`. Do not write `stock`.
  zh: 请恢复自有工具写入 `meta` 的额外字段，不要写 `stock`。
rebuild.imported_step:
  en: >-
    Then resume with that tool, or run `reconciler scope resume {flags}`. Either also restores `current_version`. Until then,
    buyers get SYSTEM_BUSY.
  zh: 然后用该工具恢复售卖，或执行 `reconciler scope resume {flags}`，两种方式都会同时恢复 `current_version`。在此之前，用户会收到 SYSTEM_BUSY。
rebuild.orders_missing:
  en: '{n} orders were deleted or archived, and their units stay off sale (`order_missing`)'
  one: '{n} order was deleted or archived, and its unit stays off sale (`order_missing`)'
  zh: '{n} 个订单已被删除或归档，其库存不再售卖（`order_missing`）'
rebuild.restocks:
  en: 'units of cancelled orders: {restocked} restocked and back on sale, {kept} off sale'
  zh: 已取消订单的库存：{restocked} 件已回补并重新开售，{kept} 件不再售卖
rebuild.restocks_unknown:
  en: 'units of cancelled orders: {kept} off sale, because no view `seckill.stock_evidence` shows whether the shop has restocked them'
  zh: 已取消订单的库存：{kept} 件不再售卖，因为没有 `seckill.stock_evidence` 视图能表明商城是否已回补
rebuild.blocked:
  en: >-
    Rebuilt, but left paused: {why}. Run `reconciler reconcile {flags} --deep --repair` and follow its advice. Then run
    `reconciler scope resume {flags}`.
  zh: 已重建，但保持暂停：{why}。请执行 `reconciler reconcile {flags} --deep --repair` 并按提示处理，然后执行 `reconciler scope resume {flags}`。
rebuild.unreadable:
  en: 'Part of the sale cannot be read: {error}. Find the cause with `reconciler doctor`, then approve again.'
  zh: 无法读取该秒杀的部分数据：{error}。请用 `reconciler doctor` 排查原因，然后再次批准。
rebuild.expired:
  en: >-
    The sale's retention has ended, so its keys cannot be created again. Sell the remaining stock under a new version.
  zh: 该秒杀的保留期已结束，无法重建其键。剩余库存请在新版本中售卖。
rebuild.held:
  en: An operator holds the sale. Run `reconciler scope unhold {flags} --reason "why"`, then approve again.
  zh: 该秒杀已暂停自动修复。请执行 `reconciler scope unhold {flags} --reason "理由"`，然后再次批准。
rebuild.partly_lost:
  en: >-
    Redis has lost only some of the keys `{keys}`, and new stock next to the others would offer sold units. Restore Redis, or
    stop any key eviction and run `{command}`. That deletes the other keys, so buyers whose messages were never sent lose
    their reservations.
  zh: Redis 只丢失了 `{keys}` 中的部分键，此时新建库存会把已售库存再卖一遍。请恢复 Redis，或先停止键淘汰，再执行 `{command}`。该命令会删除其余的键，消息尚未发出的用户将失去预占。
rebuild.no_column:
  en: >-
    The order of reservation `{example}` has no valid `{column}`, so it cannot be restored. Make the view
    `seckill.order_evidence` return one for every order, then approve again.
  zh: 预占 `{example}` 的订单没有有效的 `{column}`，无法恢复。请让视图 `seckill.order_evidence` 为每个订单返回该字段，然后再次批准。
rebuild.no_version:
  en: >-
    Orders with an unknown version: {n}, such as that of reservation `{example}`. Record one version for all of them with
    `reconciler scope place-orders --activity {activity} --version VERSION --reason "why"`, then approve again. If some belong to another
    version, first record those with `SELECT seckill.place_claims(ARRAY['{example}'], '{activity}', '{sku}', VERSION)`.
  zh: 有 {n} 个订单的版本未知，例如预占 `{example}` 的订单。请用 `reconciler scope place-orders --activity {activity} --version VERSION --reason "理由"` 为它们统一记录版本，然后再次批准。若部分订单属于其他版本，请先用 `SELECT seckill.place_claims(ARRAY['{example}'], '{activity}', '{sku}', VERSION)` 记录这些订单。
rebuild.queue_unreadable:
  en: >-
    Nothing was rebuilt, because RocketMQ cannot show whether buyers are still queued: {cause}. Find the cause with
    `reconciler doctor`, then approve again.
  zh: 未做任何重建，因为无法从 RocketMQ 得知是否仍有用户排队：{cause}。请用 `reconciler doctor` 排查原因，然后再次批准。
rebuild.backlog:
  en: >-
    Nothing was rebuilt, because new buyers could take the units of queued ones: consumer group `{group}` still has a
    backlog of {n}. Start or scale up the consumer, then approve again. If the consumer is idle because it filters these
    messages out, run `{command}`.
  zh: 未执行重建，否则新用户可能抢走排队用户的库存：消费组 `{group}` 仍积压 {n} 条消息。请启动消费者或为其扩容，然后再次批准。如果消费者因过滤掉这些消息而空闲，请执行 `{command}`。
rebuild.still_ordering:
  en: >-
    Nothing was rebuilt, because purchases keep arriving for the lost buckets. The gateways may use another Redis than
    `{redis}`: if so, correct `redis.addrs`, `redis.db` and `redis.key_prefix`. Otherwise, approve again once the consumer
    has finished its retries.
  zh: 未做任何重建，因为丢失的库存桶仍不断有新的购买。网关使用的 Redis 可能不是 `{redis}`：如是，请更正 `redis.addrs`、`redis.db` 和 `redis.key_prefix`；否则请等消费者重试完毕后再次批准。
rebuild.lost_meanwhile:
  en: >-
    Nothing was rebuilt, because bucket `{scope}` changed during the wait, and its buyers may still be queued. Approve
    again.
  zh: 未做任何重建，因为库存桶 `{scope}` 在等待期间发生了变化，其用户可能仍在排队。请再次批准。
rebuild.step:
  en: Step {step} of {steps}, {what}
  zh: 第 {step} 步（共 {steps} 步），{what}
rebuild.step_wait:
  en: waiting for the consumer
  zh: 等待消费者
rebuild.step_start:
  en: waiting for other repairs and recording the start
  zh: 等待其他修复结束并记录开始
rebuild.step_keys:
  en: creating the keys
  zh: 创建键
rebuild.step_transfers:
  en: replaying transfers and stock adjustments
  zh: 重放调拨和库存调整
rebuild.step_orders:
  en: restoring orders
  zh: 恢复订单的预占
rebuild.step_verify:
  en: verifying
  zh: 校验
rebuild.step_reopen:
  en: reopening
  zh: 重新开放
rebuild.queued:
  en: backlog {n}
  zh: 积压 {n} 条
rebuild.settling:
  en: until no order has arrived for {settle}
  zh: 直到 {settle} 内没有新订单
rebuild.count:
  en: '{done} of {total}'
  zh: '{done} / {total}'

# The commands
status.next_sale:
  en: 'Activity {activity} starts at {at}: {verdict}.'
  zh: 活动 {activity} 将于 {at} 开始：{verdict}。
status.counted:
  en: Orders were counted {time} ago. Later sales are estimated from Redis.
  zh: 订单统计于 {time}前，此后的销量按 Redis 估算。
status.unknown_status:
  en: '{n} orders do not count as sold, because the order view did not map their status. Add it with `reconciler migrate evidence FILE`, and reconcile again.'
  one: 1 order does not count as sold, because the order view did not map its status. Add it with `reconciler migrate evidence FILE`, and reconcile again.
  zh: 订单视图无法识别 {n} 笔订单的状态，它们未计入已售。请用 `reconciler migrate evidence FILE` 补上该状态，再重新对账。
status.uncounted:
  en: Sales are estimated from Redis, and may include cancelled orders.
  zh: 销量按 Redis 估算，可能包含已取消的订单。
ready.likewise:
  en: '{n} more SKUs have the same problem: {skus}.'
  one: SKU {skus} has the same problem.
  zh: 另有 {n} 个 SKU 存在同样的问题：{skus}。
ready.starts:
  en: Activity {activity} starts at {at}, in {time}.
  zh: 活动 {activity} 将于 {at}（{time}后）开始。
ready.yes:
  en: ready
  zh: 已就绪
ready.no:
  en: not ready
  zh: 未就绪
ready.unknown:
  en: partly unchecked
  zh: 部分项目未检查
ready.unchecked_step:
  en: See `reconciler doctor`.
  zh: 请查看 `reconciler doctor`。
ready.never_sells:
  en: Version {number} of activity {activity} will never sell, because gateways sell only the highest version, {later}
  zh: 活动 {activity} 的版本 {number} 永远不会开售，因为网关只售卖最高版本 {later}
ready.never_sells_step:
  en: 'Use one activity per time slot. Once both versions exist, create the sale of version {number} again under another activity id, and close it here: `reconciler scope close {flags}`.'
  zh: 请为每个时段使用单独的活动。如果两个版本都已创建，请用另一个活动 ID 重新创建版本 {number} 的秒杀，再关闭原版本：`reconciler scope close {flags}`。
ready.omitted:
  en: A SKU is missing from version {later}, the only one that gateways sell
  zh: 网关只售卖版本 {later}，而该版本缺少某个 SKU
ready.omitted_step:
  en: 'Add the SKU to version {later}. If it is not meant to sell, close it: `reconciler scope close {flags}`.'
  zh: 请把该 SKU 加入版本 {later}。如果不打算售卖，请关闭：`reconciler scope close {flags}`。
ready.stock_unread:
  en: The stock is unchecked, because the stock view cannot be read
  zh: 库存未检查：无法读取库存视图
ready.no_view:
  en: The stock is unchecked, because there is no stock view
  zh: 库存未检查：没有库存视图
ready.dismissed:
  en: The stock is unchecked, because an operator has dismissed the missing row
  zh: 库存未检查：缺少库存记录的任务已被人工忽略
ready.short:
  en: Your stock table has {free} free, and the sale offers {units}
  zh: 库存表中有 {free} 件可用，而本场秒杀要售卖 {units} 件
ready.short_step:
  en: Raise your stock, or the last buyers will be rejected. To sell fewer instead, run `reconciler scope supply {flags} --follow --reason "why"`.
  zh: 请调高库存，否则最后的用户会被拒绝。如果要少卖，请运行 `reconciler scope supply {flags} --follow --reason "理由"`。
ready.withheld:
  en: Your stock table has {free} free, so the daemon keeps {withheld} of the sale's {units} units off sale
  zh: 库存表中只有 {free} 件可用，因此本场秒杀的 {units} 件中有 {withheld} 件被守护进程暂扣
ready.withheld_step:
  en: Raise your stock. If the units are not back a minute later, or to sell fewer instead, run `reconciler scope supply {flags} --follow --reason "why"`.
  zh: 请调高库存。如果一分钟后仍未恢复，或者要少卖，请运行 `reconciler scope supply {flags} --follow --reason "理由"`。
ready.short_planned_step:
  en: Raise your stock or sell fewer, or the last buyers will be rejected.
  zh: 请调高库存或减少售卖数量，否则最后的用户会被拒绝。
ready.no_row:
  en: The shop has no stock row for a SKU
  zh: 商城没有某个 SKU 的库存记录
ready.no_row_step:
  en: Add it to your stock table with {units} free, or its buyers may get no order.
  zh: 请在库存表中补上该记录，可用数量为 {units} 件，否则用户可能无法下单。
ready.no_row_or_empty:
  en: The shop has no stock row for a rolled SKU, or its shared row has no free units
  zh: 商城没有某个已切换版本的 SKU 的库存记录，或其共用记录已无可用库存
ready.no_row_or_empty_step:
  en: Add the new version's row with {units} free. If one row serves all versions, restock it instead. Otherwise buyers may get no order.
  zh: 请补上新版本的库存记录，可用数量为 {units} 件；如果各版本共用一条记录，则为它补货。否则用户可能无法下单。
ready.redis_unread:
  en: The sale is unchecked, because Redis cannot be read
  zh: 秒杀未检查：无法读取 Redis
ready.paused:
  en: The sale is paused
  zh: 秒杀已暂停
ready.paused_step:
  en: 'To let it start: `reconciler scope resume {flags}`.'
  zh: 要让它按时开始：`reconciler scope resume {flags}`。
ready.not_open:
  en: Redis would refuse purchases
  zh: Redis 将拒绝抢购请求
ready.mode_unread:
  en: The mode is unchecked, because its switch cannot be read
  zh: 模式未检查：读不到模式开关
ready.observes_step:
  en: To see what set it, run `reconciler mode show`.
  zh: 运行 `reconciler mode show` 可查看模式的来源。
ready.consumer_unread:
  en: The consumer is unchecked, because RocketMQ does not say who is connected
  zh: 消费者未检查：RocketMQ 没有给出连接情况
ready.offline_step:
  en: Start your order consumer, or buyers will wait for their orders. If it is running, its log says why it has left its group.
  zh: 请启动订单消费者，否则用户会一直等待出单。如果它已在运行，请从其日志查看退出消费组的原因。
ready.gateways_unread:
  en: The gateways are unchecked, because their reports cannot be read
  zh: 网关未检查：无法读取网关的上报
ready.refused_id:
  en: 'The gateway service rejects ids with a dot, so nobody can buy {ids}'
  zh: '网关服务不接受含“.”的编号，无人能够抢购 {ids}'
ready.refused_id_step:
  en: 'Create the sale again with "-" or "_" instead, and close this one.'
  zh: '请改用“-”或“_”重新创建秒杀，并关闭现有的秒杀。'
ready.misspelled:
  en: 'Your stock table writes {typed} as {row}, so the orders of a SKU would never be counted'
  zh: '库存表把 {typed} 记为 {row}，因此某个 SKU 的订单永远不会被统计'
ready.misspelled_step:
  en: 'Create the sale again as {row}, and close this one: `reconciler scope close {flags}`.'
  zh: '请用 {row} 重新创建秒杀，并关闭现有的秒杀：`reconciler scope close {flags}`。'
ready.never_reported:
  en: 'The gateways are unchecked, because no instance of the gateway service has ever reported'
  zh: '网关未检查：网关服务从未有实例上报'
ready.no_units:
  en: '{n} SKUs have a quota of 0, and will be sold out from the start: {skus}'
  one: 'SKU {skus} has a quota of 0, and will be sold out from the start'
  zh: '有 {n} 个 SKU 的件数为 0，一开始就会售罄：{skus}'
ready.no_gateway:
  en: No instance of the gateway service is reporting
  zh: 网关服务没有任何实例在上报
ready.no_gateway_step:
  en: Start one, or nobody can buy.
  zh: 请启动一个实例，否则无人能够抢购。
status.details:
  en: 'Details: `{command}`'
  zh: 详情：`{command}`
status.lease:
  en: lease held by {holder} since {since}
  zh: 租约持有者 {holder}，自 {since} 起
status.no_lease:
  en: 'no leader: no daemon holds the lease'
  zh: 无实例持有租约：没有守护进程在工作
status.halted:
  en: 'HALTED: {why}'
  zh: 已熔断：{why}
status.halts:
  en: 'HALTED: {n} tasks are blocking releases'
  one: 'HALTED: 1 task is blocking releases'
  zh: 已熔断：{n} 个任务阻止了释放
status.gateway_answers:
  en: 'Calls in the last {minutes} minutes: purchases ({purchases}), lookups ({lookups}), product pages ({pages}), refused ({refused}).'
  zh: 最近 {minutes} 分钟的调用：抢购（{purchases}），结果查询（{lookups}），商品页查询（{pages}），被拒绝（{refused}）。
status.held_back:
  en: >-
    Buyer traffic is high, so the daemon is throttling its Redis usage, and a backlog drains more slowly ({jobs}). If it
    keeps growing, give Redis more CPU time. If Redis has time to spare, raise redis.busy_percent.
  zh: 用户正忙，守护进程只占用 Redis 的一部分时间，积压处理得较慢（{jobs}）。如果积压持续增长，请给 Redis 更多 CPU；如果 Redis 仍有余量，请调高 redis.busy_percent。
status.never_fenced:
  en: >-
    {scope} released units before the daemon knew it. Its expired reservations wait until those units are fenced, which
    the job `refence` does in mode `act`.
  zh: '{scope} 在守护进程接手前已释放过库存。作业 `refence` 会在 `act` 模式下为其补上禁单标记，此前其过期预占不会处理。'
status.more_never_fenced:
  en: So do those of {n} more buckets.
  one: So do those of 1 more bucket.
  zh: 另有 {n} 个桶同样在等待。
status.return_halts:
  en: 'HALTED: {n} tasks are blocking the resale of cancelled orders'
  one: 'HALTED: 1 task is blocking the resale of cancelled orders'
  zh: 已熔断：{n} 个任务阻止了已取消订单的库存退回
status.idle:
  en: '{n} buckets have no undecided reservations (`--all` lists them)'
  one: 1 bucket has no undecided reservations (`--all` lists it)
  zh: '{n} 个库存桶没有待判定的预占（用 `--all` 列出）'
status.no_registry:
  en: >-
    Redis is reachable, but only PostgreSQL lists the sales. To see a bucket, add `--scope
    a:ACTIVITY:s:SKU:v:VERSION:b:BUCKET`.
  zh: Redis 正常，但秒杀列表保存在 PostgreSQL 中。要查看某个桶，请加上 `--scope a:ACTIVITY:s:SKU:v:VERSION:b:BUCKET`。
returns.free:
  en: your table has {free} free, and Redis offers {offered}
  zh: 库存表剩余 {free} 件，Redis 可售 {offered} 件
returns.counter:
  en: sold {sold}, active orders {active}, difference {difference}
  zh: 已售计数 {sold}，有效订单 {active}，相差 {difference}
status.returns:
  en: 'Cancelled orders that still hold a unit:'
  zh: 仍占用库存的已取消订单：
status.supplied:
  en: 'Stock of {name}: {added} added, {withdrawn} withdrawn, now {total} in all.'
  zh: '{name} 的库存：已追加 {added} 件，已撤回 {withdrawn} 件，现共 {total} 件。'
unsold.sale:
  en: '{n} units came back to a sale that has ended, and remain unsold'
  one: 1 unit came back to a sale that has ended, and remains unsold
  zh: 已结束的秒杀有 {n} 件库存退回，尚未售出
unsold.activity:
  en: '{n} units came back to {skus} SKUs of activity {activity} that have ended, and remain unsold.'
  zh: 活动 {activity} 中 {skus} 个已结束的 SKU 共有 {n} 件库存退回，尚未售出。
unsold.extend_sku:
  en: 'If you still have these units, you can sell SKU {sku} for another hour: `reconciler scope reschedule {flags} --ends +1h --reason "sell the remaining units"`'
  zh: 如果这些库存仍在，可让 SKU {sku} 再售卖一小时：`reconciler scope reschedule {flags} --ends +1h --reason "售卖剩余库存"`
unsold.extend_activity:
  en: 'If you still have these units, you can sell all SKUs of the activity for another hour: `reconciler scope reschedule --activity {activity} --version {number} --ends +1h --reason "sell the remaining units"`'
  zh: 如果这些库存仍在，可让该活动的全部 SKU 再售卖一小时：`reconciler scope reschedule --activity {activity} --version {number} --ends +1h --reason "售卖剩余库存"`
unsold.one_by_one:
  en: Its SKUs have different end times, so extend them one by one, except any that were ended on purpose.
  zh: 各 SKU 的结束时间不同，请逐个延长，有意提前结束的除外。
rounds.cancelled:
  en: '{n} units of orders that were cancelled in an earlier round are not on sale'
  one: 1 unit of an order that was cancelled in an earlier round is not on sale
  zh: 之前轮次中已取消订单的 {n} 件库存未在售
rounds.cancelled_or_unsold:
  en: '{n} units that an earlier round left unsold, or whose orders were cancelled, are not on sale'
  one: 1 unit that an earlier round left unsold, or whose order was cancelled, is not on sale
  zh: 之前轮次中未售出或订单已取消的 {n} 件库存未在售
rounds.cancelled_step:
  en: >-
    If this round already has all that you want to sell, do nothing. Otherwise run
    `reconciler scope supply {flags} --add {units} --reason "earlier-round-{serial}"`.
  zh: 如果本轮已包含你想售卖的全部库存，则无需处理。否则请运行 `reconciler scope supply {flags} --add {units} --reason "earlier-round-{serial}"`。
rounds.cancelled_withdrawn:
  en: If the units that you withdrew are gone and your table still counts them, first lower your stock and check the status again.
  zh: 如果已撤回的库存已不存在，而库存表仍计入了它们，请先调低库存，再重新查看状态。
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
quota.left_behind:
  en: '{n} units that were withheld before a roll are free again, and not on sale'
  one: 1 unit that was withheld before a roll is free again, and not on sale
  zh: 切换版本前暂扣的 {n} 件库存现已可用，但未在售
quota.left_behind_step:
  en: To sell them, run `reconciler scope supply {flags} --add {units} --reason "left-behind-{serial}"`.
  zh: 如需售卖，请运行 `reconciler scope supply {flags} --add {units} --reason "left-behind-{serial}"`。
quota.paid_beyond:
  en: '{n} late payments are beyond the quota'
  one: 1 late payment is beyond the quota
  zh: 有 {n} 笔延迟支付的订单超出了投放量
quota.paid_beyond_step:
  en: Your stock table has the goods, provided that each payment has deducted its unit. You need not do anything.
  zh: 只要每笔支付都扣减了库存，库存表中就有货，无需处理。
rounds.paid_late:
  en: Earlier rounds have {n} more active orders than units
  one: An earlier round has 1 more active order than units
  zh: 之前轮次的有效订单比库存多 {n} 笔
rounds.paid_late_step:
  en: Your table has {free} free, so a late payment is no oversale if it has deducted its unit. The stock view cannot show that; if in doubt, count the goods.
  zh: 库存表中还有 {free} 件可用，因此只要延迟支付时扣减了库存，就不算超卖。库存视图无法证实这一点；如有疑问，请清点实物。
rounds.more:
  en: The same applies to {n} more SKUs. To list them, run `reconciler status --all`.
  one: The same applies to 1 more SKU. To list it, run `reconciler status --all`.
  zh: 另有 {n} 个 SKU 情况相同，可运行 `reconciler status --all` 查看。
unsold.more:
  en: Other activities have {n} such units. Their console pages have the details.
  one: Another activity has 1 such unit. Its console page has the details.
  zh: 其他活动还有 {n} 件此类库存，详见控制台中各活动的页面。
status.unanswered:
  en: '{n} buyers of activity {activity} were released in the last 24 hours without an answer from the shop. For the reasons, run `reconciler report sale --activity {activity}`.'
  one: 1 buyer of activity {activity} was released in the last 24 hours without an answer from the shop. For the reason, run `reconciler report sale --activity {activity}`.
  zh: 过去 24 小时内，活动 {activity} 有 {n} 名用户未得到商城的任何答复就被释放。原因见 `reconciler report sale --activity {activity}`。
status.leftover:
  en: '{name} was rolled, and has {units} units of cancelled or deleted orders that nobody can buy there.'
  zh: '{name} 已切换到新版本，其中还留有 {units} 件已取消或已删除订单的库存，无人能够购买。'
status.leftover_layout:
  en: >-
    The stock layout is unknown, so this number is a guess. If one stock row serves all versions, skip the steps below: run
    `reconciler scope roll {flags} --stock-layout shared --reason "one row per SKU"`, and check the status again.
  zh: 库存布局未知，因此该数量只是推测。如果所有版本共用一行库存，请跳过后面的步骤，改为运行 `reconciler scope roll {flags} --stock-layout shared --reason "每个 SKU 一行库存"`，然后重新查看状态。
status.leftover_unproven:
  en: >-
    For {units} of them, the stock view shows a free unit but no cancelled order is left. First count the goods. Sell these only if they are really
    in stock besides those on sale, and not if their orders were archived or are about to be paid.
  zh: 其中 {units} 件在库存视图中显示为可用，但找不到对应的已取消订单。请先清点实物，确认在售库存之外确有货源再售卖；若订单只是被归档或即将支付，请勿售卖。
status.leftover_refuted:
  en: They must leave the old row either way. If they are not in stock, only lower the total of version {from} by {units}.
  zh: 无论是否有货，它们都不应留在旧版本的记录中。如果没有货，只需把版本 {from} 的总量调低 {units} 件。
status.leftover_own:
  en: >-
    If your shop has restocked them, first move {units} units in your stock table from the total of version {from} to that
    of version {to}, unless they are there already. If orders of version {from} were archived, count the goods first.
  zh: 如果商城已收回这些库存，请先在库存表中把 {units} 件从版本 {from} 的总量移到版本 {to}（已计入则不必再移）。若版本 {from} 有订单已归档，请先清点实物。
status.leftover_follow:
  en: 'To sell them: `reconciler scope supply {flags} --follow --reason "counted after the roll"`'
  zh: 要继续售卖，请运行：`reconciler scope supply {flags} --follow --reason "切换版本后已清点"`
problem.doubtful:
  en: '{n} units stay off sale, because late payments of an earlier version may have used them'
  one: 1 unit stays off sale, because a late payment of an earlier version may have used it
  zh: '{n} 件库存暂不售卖，因为旧版本的延迟支付可能已用掉它们'
problem.doubtful_step:
  en: >-
    Count the goods. If the units are missing, lower the total of version {version} in your stock table by {units}. If they are in stock
    besides those on sale, run `reconciler scope supply {flags} --add {units} --reason "counted-{serial}"`; with `shop.stock`, lower that total first too.
  zh: 请清点实物。如果没有货，请把库存表中版本 {version} 的总量调低 {units} 件。如果在售库存之外确有货源，请运行 `reconciler scope supply {flags} --add {units} --reason "counted-{serial}"`；使用 `shop.stock` 时，同样要先调低该总量。
status.leftover_counted:
  en: 'To sell them: `reconciler scope supply {flags} --add {units} --from-version {from} --reason "counted-{serial}"`'
  zh: 要继续售卖，请运行：`reconciler scope supply {flags} --add {units} --from-version {from} --reason "counted-{serial}"`
status.leftover_supply:
  en: 'To sell them: `reconciler scope supply {flags} --add {units} --from-version {from} --reason "cancelled after the roll"`'
  zh: 要继续售卖，请运行：`reconciler scope supply {flags} --add {units} --from-version {from} --reason "切换版本后取消的订单"`
offer.book:
  en: >-
    record {difference} as the difference between the shop's stock table and this sale, and withhold {units} units in
    Redis; reselling then resumes, and the shop's stock is unchanged
  zh: 将商城库存表与本场秒杀之间的差额 {difference} 入账，并在 Redis 中扣留 {units} 件；之后库存退回继续进行，商城库存不变
offer.not_compared:
  en: >-
    the sale cannot be compared with the shop's stock now. `reconciler reconcile {flags}` says why. Fix that, and approve
    again
  zh: 目前无法将该秒杀与商城库存比对。请用 `reconciler reconcile {flags}` 查看原因，排除后再批准
offer.again:
  en: put {units} units back on sale that were withdrawn to match the shop; the shop's stock is unchanged
  zh: 将此前为跟随商城而撤回的 {units} 件重新放出售卖；商城库存不变
offer.follow:
  en: withdraw {units} units from Redis to match the shop's available stock; the shop's stock is unchanged
  zh: 从 Redis 撤回 {units} 件，使其可售数量与商城剩余库存一致；商城库存不变
status.supply_open:
  en: 'A stock adjustment is unfinished: see `reconciler transfer list --open`.'
  zh: 有库存增减尚未完成，见 `reconciler transfer list --open`。
status.nothing_waits:
  en: no reservation is undecided
  zh: 没有待判定的预占
status.truncated:
  en: 'only the first {n} were checked: see `--most`'
  zh: 只统计了前 {n} 条：参见 `--most`
problem.in_activity:
  en: '{what} (activity {activity})'
  zh: '{what}（活动 {activity}）'
problem.more_alike:
  en: '{first}, and {n} more like it'
  zh: '{first}，另有 {n} 项同类问题'
match.activity:
  en: activity id
  zh: 活动 ID
match.sku:
  en: SKU id
  zh: SKU 编号
match.scope:
  en: scope
  zh: 秒杀版本或库存桶
match.task:
  en: task number
  zh: 任务编号
match.report:
  en: report id
  zh: 报告 ID
match.transfer:
  en: transfer id
  zh: 调拨 ID
match.reservation:
  en: reservation id
  zh: 预占 ID
match.message:
  en: message id
  zh: 消息 ID
match.request:
  en: request id
  zh: 请求 ID
match.order:
  en: order number
  zh: 订单号
match.user:
  en: user id
  zh: 用户 ID
list.row:
  en: 'line {line}, SKU {sku}: {why}'
  zh: 第 {line} 行，SKU {sku}：{why}
list.row_without_sku:
  en: 'line {line} ({text}): {why}'
  zh: 第 {line} 行（{text}）：{why}
list.quotes:
  en: 'line {line} ({text}): a quotation mark is not closed or is misplaced. Remove it, or save the sheet as CSV again.'
  zh: 第 {line} 行（{text}）：引号未闭合或位置有误。请删除该引号，或重新另存为 CSV。
list.not_text:
  en: The file is not text, or is UTF-16 without a byte order mark. Save the sheet as "CSV UTF-8".
  zh: 该文件不是文本文件，或是没有字节顺序标记（BOM）的 UTF-16 文件。请将表格另存为“CSV UTF-8”。
list.not_utf8:
  en: The file is not encoded in UTF-8. Save the sheet as "CSV UTF-8".
  zh: 该文件不是 UTF-8 编码。请将表格另存为“CSV UTF-8”。
list.not_gbk:
  en: The file is encoded neither in UTF-8 nor in GBK. Save the sheet as "CSV UTF-8".
  zh: 该文件既不是 UTF-8 编码，也不是 GBK 编码。请将表格另存为“CSV UTF-8”。
list.garbled_header:
  en: >-
    The header of column {column} is unreadable, because the text was read in the wrong encoding. Excel on Chinese Windows saves GBK.
    Convert the original file to UTF-8, or choose both columns.
  zh: 第 {column} 列的表头是乱码，因为读取文本时用错了编码。中文版 Windows 上的 Excel 保存的是 GBK。请将原文件转换为 UTF-8，或手动选择这两列。
list.too_large:
  en: The list is larger than {mib} MiB. Delete all columns except SKU and units, or split it.
  zh: 清单超过 {mib} MiB。请只保留 SKU 和数量两列，或拆分清单。
list.empty:
  en: The list has no SKU. Write one per row.
  zh: 清单中没有 SKU。请每行填写一个。
list.unchecked:
  en: The rows from line {line} on were not checked.
  zh: 第 {line} 行及之后的内容尚未检查。
list.no_units:
  en: it has no units. Fill them in, or give a default total.
  zh: 缺少数量。请补上，或指定默认数量。
list.no_sku:
  en: the SKU is missing. Give each SKU one row without merged cells, or delete the row.
  zh: 缺少 SKU。每个 SKU 请单独占一行且不要合并单元格，或删除该行。
list.bad_units:
  en: cannot read {units} as units. Write a whole number in plain digits, such as 1000, or choose another column.
  zh: 无法把 {units} 识别为数量。请只用数字填写整数，如 1000，或改选其他列。
list.bad_sku:
  en: a SKU has only ASCII letters, digits, ".", "_" and "-", at most 128. Correct it, or delete the row if it is a title or a note.
  zh: SKU 只能包含英文字母、数字、“.”、“_”和“-”，最多 128 个字符。请更正；若是标题或备注，请删除该行。
list.scientific:
  en: the spreadsheet has shortened it to scientific notation. Format the column as text, and enter the SKU again.
  zh: 该值已被表格软件改成科学计数法。请把该列设为文本格式，并重新填写 SKU。
list.converted:
  en: the export may have changed this SKU. It is used exactly as written, so check the column.
  zh: 该 SKU 可能在导出时被改写。系统会按原样使用，请核对该列。
list.dated_title:
  en: this row may be a title with a year. If so, delete it. If it is a SKU and its units, move it below another row.
  zh: 该行可能是带年份的标题。若是，请删除；若确为 SKU 及其数量，请将它移到其他行之后。
list.maybe_title:
  en: this row may be a title. If so, delete it. If it is a SKU, write it like the other rows.
  zh: 该行可能是标题。若是，请删除；若确为 SKU，请按其他行的格式填写。
list.duplicate:
  en: it is listed twice, first in line {line}. Combine the rows.
  zh: 与第 {line} 行重复。请合为一行。
list.wrong_total:
  en: the total is {units}, but the rows above add up to {sum}. Check for missing rows, then correct or delete the total.
  zh: 合计为 {units}，但上方各行之和为 {sum}。请检查是否漏行，再更正或删除合计行。
list.second_header:
  en: this looks like a second header. Delete the row, or add its units if it is a SKU.
  zh: 该行像是又一个表头。请删除；若确为 SKU，请填写数量。
list.above_header:
  en: it is above the header in line {line}. Move it below the header, or delete it if it is a title.
  zh: 位于第 {line} 行的表头之上。请移到表头之下；若是标题，请删除。
list.needs_header:
  en: it is unclear which cells are SKUs and units. Choose both columns, or add a header row that names them "SKU" and "Units".
  zh: 无法确定哪些是 SKU、哪些是数量。请选择这两列，或添加表头，标明“SKU”列和“数量”列。
list.too_many_cells:
  en: the row has more cells than the header. Name every column, and put values that contain the delimiter in quotes.
  zh: 该行的单元格比表头多。请为每一列命名，并给含分隔符的值加上引号。
list.ignored_columns:
  en: 'Ignored columns: {columns}.'
  zh: 已忽略的列：{columns}。
list.workbook:
  en: The file looks like an {format} workbook. Save it as CSV.
  zh: 该文件像是 {format} 工作簿。请另存为 CSV。
list.choose_sku:
  en: 'Choose the column that holds the SKUs. Candidates: {columns}.'
  zh: 请选择 SKU 所在的列。候选列：{columns}。
list.choose_units:
  en: 'Choose the column that holds the units to sell. Candidates: {columns}.'
  zh: 请选择秒杀数量所在的列。候选列：{columns}。
list.no_such_column:
  en: There is no column {column}. The columns are {columns}.
  zh: 没有 {column} 这一列。现有的列：{columns}。
list.same_name:
  en: 'Several columns are named {column}. Choose one by its position: {columns}.'
  zh: 有多列名为 {column}。请按列号选择：{columns}。
list.same_column:
  en: Column {column} cannot hold both the SKUs and the units. Choose two different columns.
  zh: 列 {column} 不能同时作为 SKU 和数量。请选择不同的两列。
list.other_numbers:
  en: The units are read from column {column}, but the sale's quota could also be in {columns}. Choose the units column to confirm it.
  zh: 数量取自列 {column}，但秒杀数量也可能在 {columns} 中。请选择数量列以确认。
list.summary:
  en: '{n} SKUs from column {skus}, with a total of {total} units from column {units}.'
  one: 1 SKU from column {skus}, with a total of {total} units from column {units}.
  zh: '{n} 个 SKU 取自列 {skus}；数量取自列 {units}，共 {total} 件。'
list.summary_default:
  en: '{n} SKUs from column {skus}, with a total of {total} units. No units column is used.'
  one: 1 SKU from column {skus}, with a total of {total} units. No units column is used.
  zh: '{n} 个 SKU 取自列 {skus}，共 {total} 件。未使用数量列。'
list.blank:
  en: 'Lines skipped because they have neither a SKU nor units: {lines}.'
  zh: 因既无 SKU 也无数量而跳过的行：{lines}。
list.rounded:
  en: a spreadsheet may have rounded this long number to zeros. If so, format the column as text and enter the SKU again.
  zh: 这个长数字的末几位可能已被表格软件改成 0。若是，请把该列设为文本格式，并重新填写 SKU。
list.date:
  en: a spreadsheet may have turned this SKU into a date. If so, format the column as text and enter the SKU again.
  zh: 该 SKU 可能已被表格软件改成日期。若是，请把该列设为文本格式，并重新填写 SKU。
list.likewise:
  en: The same applies to {skus}.
  zh: 同样的情况还有：{skus}。
list.omitted:
  en: '{n} SKUs are not in this list, but stay in the sale: {skus}. To end them permanently, run `reconciler scope close {flags} --reason "removed from the list"`.'
  one: SKU {skus} is not in this list, but stays in the sale. To end it permanently, run `reconciler scope close {flags} --reason "removed from the list"`.
  zh: 有 {n} 个 SKU 不在此清单中，但仍会参与秒杀：{skus}。如需永久结束，请执行 `reconciler scope close {flags} --reason "已从清单删除"`。
create.closed:
  en: 'Nothing was created: the sale is closed permanently, and cannot sell again in this version ({sale}).'
  zh: '未创建任何内容：该秒杀已永久关闭，无法在此版本中再次售卖（{sale}）。'
create.ended:
  en: 'Nothing was created: the sale exists, and ended at {at} ({sale}).'
  zh: '未创建任何内容：该秒杀已存在，并已于 {at} 结束（{sale}）。'
create.superseded:
  en: 'Nothing was created: the sale exists, but gateways sell version {current} ({sale}).'
  zh: '未创建任何内容：该秒杀已存在，但网关售卖的是版本 {current}（{sale}）。'
create.differs:
  en: 'Nothing was created: the sale already exists with other values ({sale}). It has total {units} and buckets {buckets}, starts at {starts}, ends at {ends}, and is retained until {until}.'
  zh: '未创建任何内容：该秒杀已存在，且取值不同（{sale}）。现有件数为 {units}，库存桶数为 {buckets}，{starts} 开始，{ends} 结束，数据保留至 {until}。'
create.way_replace:
  en: 'Until the campaign starts, you can give it a whole new list: `reconciler scope replace --activity {activity} --version {current} --file FILE --starts START --ends END`.'
  zh: '活动开始前，可以用完整的新清单替换它：`reconciler scope replace --activity {activity} --version {current} --file FILE --starts START --ends END`。'
create.way_next:
  en: 'For the next round, create version {next} of activity {activity} with `reconciler scope create`.'
  zh: '如需下一轮秒杀，请创建活动 {activity} 的版本 {next}：`reconciler scope create`。'
create.way_unfinished:
  en: 'Its creation is unfinished. Repeat it with the first values, or create version {next} of activity {activity} with `reconciler scope create`.'
  zh: '其创建尚未完成。请用最初的取值重新创建，或创建活动 {activity} 的版本 {next}：`reconciler scope create`。'
create.way_current:
  en: 'Version {current} of activity {activity} has started. To add a SKU, give that version to `reconciler scope create`.'
  zh: '活动 {activity} 的版本 {current} 已经开始。如需添加 SKU，请用该版本号创建：`reconciler scope create`。'
create.way_reopen:
  en: 'Other SKUs of the activity still sell, so leave this one out. To sell it again, create it under another activity id, or run `reconciler scope roll --activity {activity} --reopen {sku}`.'
  zh: '该活动的其他 SKU 仍在售卖，请从清单中去掉此 SKU。如需再次售卖，请用另一个活动 ID 创建，或执行 `reconciler scope roll --activity {activity} --reopen {sku}`。'
create.way_extend:
  en: 'Other SKUs of the activity still sell, so leave this one out. To sell it again now, move its end with `reconciler scope reschedule {flags} --ends +1h`. For a later time, create it under another activity id.'
  zh: '该活动的其他 SKU 仍在售卖，请从清单中去掉此 SKU。如需立即再次售卖，请推迟结束时间：`reconciler scope reschedule {flags} --ends +1h`。如需稍后售卖，请用另一个活动 ID 创建。'
create.way_adjust:
  en: 'To add units, use `reconciler scope supply {flags} --add N --reason "why"`, or withdraw some likewise. To move its times, use `reconciler scope reschedule {flags} --ends END`.'
  zh: '如需增加件数，请使用 `reconciler scope supply {flags} --add N --reason "理由"`，撤回同理。如需调整时间，请使用 `reconciler scope reschedule {flags} --ends END`。'
create.version_omitted:
  en: 'Nothing was changed: `version` is missing, which means 1, but activity {activity} has version {newest}. Name the version.'
  zh: '未作任何修改：没有填写 `version` 即表示版本 1，但活动 {activity} 已有版本 {newest}。请指定版本。'
create.times_unverified:
  en: 'SKU {skus} of activity {activity} exists and keeps its times. It has no record of the times that were typed for it, so check that they are the ones you mean.'
  zh: '活动 {activity} 的 SKU {skus} 已存在，其时间保持不变。系统没有记录创建时填写的时间，请核对现有时间是否符合预期。'
create.refused_id:
  en: 'Nothing was created: the gateway service rejects ids with a dot, so nobody could buy {ids}. Use "-" or "_" instead.'
  zh: '未创建任何内容：网关服务不接受含“.”的编号，无人能够抢购 {ids}。请改用“-”或“_”。'
create.misspelled:
  en: 'Your stock table writes {typed} as {row}.'
  zh: '库存表把 {typed} 记为 {row}。'
create.misspelled_way:
  en: 'Nothing was created, because orders under another spelling would never be counted. Write the ids as your table does.'
  zh: '未创建任何内容，因为写法不同的订单永远不会被统计。请按库存表的写法填写编号。'
create.already:
  en: 'Nothing was changed: the sale already exists as described.'
  zh: '未作任何修改：该秒杀已按此内容存在。'
replace.one_campaign:
  en: 'Nothing was changed: the list has several activities or versions. Replace one campaign at a time, and name only its current version.'
  zh: '未作任何修改：清单中有多个活动或版本。每次只能替换一个活动，且只能填写其当前版本。'
replace.imported:
  en: 'Nothing was changed: activity {activity} was imported from your own tool. Change it there.'
  zh: '未作任何修改：活动 {activity} 由自有工具导入，请在该工具中修改。'
replace.outdated:
  en: 'Nothing was changed: version {old} of activity {activity} was replaced by version {current}, which has another list. Review that one, and then use `reconciler scope replace --activity {activity} --version {current} --file FILE --starts START --ends END`.'
  zh: '未作任何修改：活动 {activity} 的版本 {old} 已被版本 {current} 取代，且清单不同。请先核对该版本，再使用 `reconciler scope replace --activity {activity} --version {current} --file FILE --starts START --ends END`。'
replace.unfinished:
  en: 'Nothing was changed: the creation of version {old} of activity {activity} is unfinished. Repeat that request first.'
  zh: '未作任何修改：活动 {activity} 的版本 {old} 尚未创建完成。请先重新提交该请求。'
replace.started:
  en: 'Nothing was changed: version {old} of activity {activity} has started, or starts within a minute.'
  zh: '未作任何修改：活动 {activity} 的版本 {old} 已经开始，或将在一分钟内开始。'
replace.sold:
  en: 'Nothing was changed: buyers have reserved in version {old} of activity {activity}.'
  zh: '未作任何修改：活动 {activity} 的版本 {old} 已有用户预占。'
replace.way_running:
  en: 'Move its times with `reconciler scope reschedule --activity {activity} --ends END`, add units with `reconciler scope supply --activity {activity} --sku SKU --version {current} --add N --reason "why"`, or add a SKU to that version with `reconciler scope create`.'
  zh: '可用 `reconciler scope reschedule --activity {activity} --ends END` 调整时间，用 `reconciler scope supply --activity {activity} --sku SKU --version {current} --add N --reason "理由"` 增加件数，或用 `reconciler scope create` 向该版本添加 SKU。'
replace.sold_meanwhile:
  en: 'Redis lost the pause of the replaced version, and buyers have reserved in it. They keep their units, which the new version does not know of. Compare `reconciler scope show --activity {activity} --version {old}`, and withdraw as many from the new version.'
  zh: 'Redis 丢失了被替换版本的暂停，已有用户在其中预占。这些用户会保留其库存，而新版本并未扣除这部分。请查看 `reconciler scope show --activity {activity} --version {old}`，并从新版本撤回相同的件数。'
replace.interrupted:
  en: 'Its replacement is unfinished. Repeat it with the same list: `reconciler scope replace --activity {activity} --version {old} --file FILE --starts START --ends END`. Resuming the sale instead calls it off, and sells the old list.'
  zh: '活动清单的替换尚未完成。请用相同的清单重新执行：`reconciler scope replace --activity {activity} --version {old} --file FILE --starts START --ends END`。如果改为恢复秒杀，替换将被取消，并按旧清单售卖。'
replace.discarded:
  en: 'Version {begun}, which a replacement had begun, is now closed. A stock view with one row per SKU shows that row under it, so the stock of version {current} is not compared until the activity has a higher version. Replace the campaign before its start, or run `reconciler scope roll --activity {activity}`.'
  zh: '替换时已开始创建的版本 {begun} 现已关闭。如果库存视图中每个 SKU 只有一条记录，该记录会显示在这个版本下，因此在活动有更高版本之前，版本 {current} 的库存不会被核对。请在开始前替换活动清单，或执行 `reconciler scope roll --activity {activity}`。'
replace.rolled:
  en: 'Nothing was changed: a roll has made version {old} of activity {activity}, so its units belong to a sale that has begun.'
  zh: '未作任何修改：活动 {activity} 的版本 {old} 由版本切换产生，其库存属于已经开始的秒杀。'
replace.reshaped:
  en: 'SKUs with other buckets or another retention ({n}): {skus}'
  zh: '库存桶数或保留期有变的 SKU（{n} 个）：{skus}'
replace.added:
  en: 'SKUs added ({n}): {skus}'
  zh: '新增 SKU（{n} 个）：{skus}'
replace.removed:
  en: 'SKUs removed ({n}): {skus}'
  zh: '移除 SKU（{n} 个）：{skus}'
replace.resized:
  en: 'SKUs with other units ({n}): {skus}'
  zh: '件数有变的 SKU（{n} 个）：{skus}'
replace.moved:
  en: 'SKUs with other times ({n}): {skus}'
  zh: '时间有变的 SKU（{n} 个）：{skus}'
replace.paused:
  en: 'SKUs that stay paused ({n}): {skus}'
  zh: '保持暂停的 SKU（{n} 个）：{skus}'
change.already:
  en: 'It was already so: nothing has changed for buyers.'
  zh: '原本就是如此：对用户没有任何变化。'
change.nothing_resumed:
  en: 'Nothing was resumed.'
  zh: '没有恢复任何秒杀。'
mistake.skipped_numbers:
  en: 'activity {activity} would jump from version {newest} to {next}, and no lower number could be sold afterwards: did you mean {meant}?'
  zh: '活动 {activity} 的版本将从 {newest} 跳到 {next}，此后更低的版本都无法售卖。是否想填 {meant}？'
mistake.foreign:
  en: 'version {next} would permanently replace version {foreign} of activity {activity}, which this database does not know and which may be another environment''s sale: use another activity id, redis.db or redis.key_prefix; if the sale is yours, `reconciler scope import` it first'
  zh: '版本 {next} 将永久取代活动 {activity} 的版本 {foreign}。本数据库没有登记该版本，它可能属于其他环境。请改用其他活动 ID、redis.db 或 redis.key_prefix；如果确实是本环境的秒杀，请先执行 `reconciler scope import`'
mistake.never_current:
  en: 'nobody could buy version {number} of activity {activity}, since gateways sell only the highest, {highest}: use {highest} to join it, or {higher} to replace it'
  zh: '网关只售卖最高版本 {highest}，因此无人能够抢购活动 {activity} 的版本 {number}。加入现有版本请填 {highest}，取代它请填 {higher}'
mistake.past_end:
  en: 'the end {ends} is in the past (now is {now}), so nothing would be sold: check year, day and zone'
  zh: '结束时间 {ends} 已经过去（现在是 {now}），不会卖出任何商品。请检查年份、日期和时区'
mistake.last_year:
  en: 'the start {starts} is a year before the end, so the sale would open at once: did you mean {meant}?'
  zh: '开始时间 {starts} 比结束时间早一年，秒杀会立即开始。是否想填 {meant}？'
mistake.interruption:
  en: '{old} is on sale and would stop at once, and the new version would not sell ({state}): correct the new one, create it after {ends}, or close the old one first'
  zh: '{old} 正在售卖，将会立即停止，而新版本暂时无法售卖（{state}）。请修改新版本、等到 {ends} 之后再创建，或先关闭旧版本'
mistake.hidden_sku:
  en: '{sku} ({state})'
  zh: '{sku}（{state}）'
mistake.hides:
  en: 'gateways would look for every SKU of activity {activity} in version {next}, so nobody could buy SKU {skus} any more: list all SKUs in the new version, or change the current one with `scope replace`, `scope supply` or `scope reschedule`'
  zh: '网关将在版本 {next} 中查找活动 {activity} 的所有 SKU，因此无人能再抢购 SKU {skus}。请把所有 SKU 都列入新版本，或用 `scope replace`、`scope supply` 或 `scope reschedule` 修改当前版本'
mistake.same_times:
  en: 'SKUs that have different times would all get the same: name one with `--sku`, or move each one''s own end with `--longer-by`'
  zh: '时间各不相同的 SKU 将被改成相同的时间。请用 `--sku` 指定一个，或用 `--longer-by` 分别延长'
list.own_times:
  en: 'The times in column {columns} are ignored: all SKUs get the start and end that you give for the whole list.'
  zh: '{columns} 列中的时间会被忽略：所有 SKU 都使用为整份清单填写的开始和结束时间。'
list.dotted:
  en: The bundled gateways (reserve.lua and the clients) reject ids with a dot, so they cannot sell {ids}. Use "-" or "_" instead, unless your gateway has its own script.
  zh: 自带的网关（reserve.lua 及各客户端）不接受含“.”的编号，因此无法售卖 {ids}。除非网关使用自己的脚本，否则请改用“-”或“_”。
list.maybe_sku:
  en: this row is read as the header. If it is a SKU, add a header row above it.
  zh: 该行会被当作表头。若它是 SKU，请在上方添加一行表头。
list.maybe_heading:
  en: this looks like a heading above numeric ids, but is read as a SKU. If it is a heading, rename it to "SKU".
  zh: 该行像是数字编号上方的表头，但会被当作 SKU。若是表头，请改名为“SKU”。
list.skipped:
  en: 'Lines skipped as a title, total or repeated header: {lines}.'
  zh: 作为标题、合计或重复表头而跳过的行：{lines}。
list.default_used:
  en: '{n} SKUs have no units and get the default of {units}. The first is {sku} in line {line}.'
  one: SKU {sku} in line {line} has no units and gets the default of {units}.
  zh: '{n} 个 SKU 未填数量，使用默认数量 {units}。第一个是第 {line} 行的 {sku}。'
table.more:
  en: and {n} more (`{flag}` lists them)
  one: and 1 more (`{flag}` lists it)
  zh: 另有 {n} 项（`{flag}` 可全部列出）
ask.go_on:
  en: Continue?
  zh: 是否继续？
ask.anyway:
  en: Continue anyway?
  zh: 仍要继续吗？
ask.dry_run:
  en: 'dry run: nothing was changed'
  zh: 试运行：未做任何更改
ask.not_created:
  en: 'dry run: nothing was created'
  zh: 试运行：未创建任何内容
ask.close:
  en: >-
    This closes {n} sales of activity {activity} permanently. Units that stay unsold: {unsold}. Reservations that the daemon
    will still decide: {undecided}. To stop temporarily, use `scope pause`.
  one: >-
    This closes 1 sale of activity {activity} permanently. Units that stay unsold: {unsold}. Reservations that the daemon
    will still decide: {undecided}. To stop temporarily, use `scope pause`.
  zh: 此操作将永久关闭活动 {activity} 的 {n} 个秒杀。不再售出的库存：{unsold} 件。守护进程仍会处理的预占：{undecided} 条。如只需暂时停止，请用 `scope pause`。
ask.reschedule:
  en: This sets the times of {n} sales.
  one: This sets the times of 1 sale.
  zh: 此操作将设置 {n} 个秒杀的时间。
ask.shorten:
  en: This shortens {n} sales, by up to {time}. `--ends +1h` counts from now; to add an hour, use `--longer-by 1h`.
  one: This shortens 1 sale by {time}. `--ends +1h` counts from now; to add an hour, use `--longer-by 1h`.
  zh: 此操作将缩短 {n} 个秒杀，最多缩短 {time}。`--ends +1h` 从现在算起；如要延长一小时，请用 `--longer-by 1h`。
ask.roll:
  en: >-
    This closes {n} sales permanently and moves their remaining stock to version {version}. To change only the schedule, use
    `scope reschedule`.
  one: >-
    This closes 1 sale permanently and moves its remaining stock to version {version}. To change only the schedule, use
    `scope reschedule`.
  zh: 此操作将永久关闭 {n} 个秒杀，剩余库存转入版本 {version} 继续售卖。如只需调整时间，请用 `scope reschedule`。
ask.roll_queued:
  en: '{n} buyers are queued. The roll pauses the sale for up to {time} so that they get their orders. Any who are left lose their purchase.'
  one: 1 buyer is queued. The roll pauses the sale for up to {time}, and the buyer loses the purchase if no order is created by then.
  zh: 有 {n} 位用户正在排队。版本切换会先暂停秒杀，最多等待 {time} 让其成单；届时仍在排队的用户将购买失败。
ask.drop:
  en: '{n} buyers are still queued and would lose their purchase. "No" resumes the sale. Roll anyway?'
  one: 1 buyer is still queued and would lose the purchase. "No" resumes the sale. Roll anyway?
  zh: 仍有 {n} 位用户在排队，继续切换将导致其购买失败。选择“否”将恢复售卖。仍要切换吗？
roll.drains:
  en: The sale is stopped. Waiting for the orders of {n} queued buyers.
  one: The sale is stopped. Waiting for the order of 1 queued buyer.
  zh: 秒杀已停售，正在等待 {n} 位排队用户成单。
roll.drops:
  en: '{n} queued buyers lose their purchase and must buy again. Check the consumer, and allow a longer --wait next time.'
  one: 1 queued buyer loses the purchase and must buy again. Check the consumer, and allow a longer --wait next time.
  zh: '{n} 位排队用户购买失败，需要重新下单。请检查消费者，下次可调大 --wait。'
roll.drops_silent:
  en: '{n} queued buyers lose their purchase: the consumer took their messages and gave no answer. Unless it declined them on purpose, check its log.'
  one: '1 queued buyer loses the purchase: the consumer took the message and gave no answer. Unless it declined the buyer on purpose, check its log.'
  zh: '{n} 位排队用户将购买失败：消费者已消费其消息，但既未成单也未拒单。如非有意拒单，请检查消费者日志。'
roll.resumed:
  en: '{n} reservations are still undecided after the pause. The sale is open again, and the roll continues once they are decided.'
  one: 1 reservation is still undecided after the pause. The sale is open again, and the roll continues once it is decided.
  zh: 暂停后仍有 {n} 条预占待判定。秒杀已恢复售卖，判定完成后将继续切换版本。
roll.resumed_stalled:
  en: >-
    The consumer's backlog does not shrink, and {n} reservations are still undecided. The sale is open again, and the roll continues once they
    are decided. Check the consumer with `reconciler status`.
  one: >-
    The consumer's backlog does not shrink, and 1 reservation is still undecided. The sale is open again, and the roll continues once it
    is decided. Check the consumer with `reconciler status`.
  zh: 消费者的消息积压没有减少，仍有 {n} 条预占待判定。秒杀已恢复售卖，判定完成后将继续切换版本。请用 `reconciler status` 检查消费者。
roll.catalogs:
  en: >-
    Gateways with a listed catalog need version {version} before it opens, with a new secret and a bucket count of {buckets}, or they refuse
    every buyer. The roll lowers the count if few units are left, so check its result. The gateway service and catalogs that read Redis need no change.
  zh: 使用列表式目录的网关须在版本 {version} 开售前加入该版本，使用新密钥，桶数为 {buckets}，否则会拒绝所有用户。剩余库存较少时桶数会被调低，请核对切换结果。网关服务和从 Redis 读取的目录无需改动。
roll.catalogs_differ:
  en: >-
    Gateways with a listed catalog need version {version} before it opens, with a new secret and each SKU's bucket count (see `--dry-run`), or they refuse
    every buyer. The roll lowers a count if few units are left, so check its result. The gateway service and catalogs that read Redis need no change.
  zh: 使用列表式目录的网关须在版本 {version} 开售前加入该版本，使用新密钥和各 SKU 的桶数（见 `--dry-run`），否则会拒绝所有用户。剩余库存较少时桶数会被调低，请核对切换结果。网关服务和从 Redis 读取的目录无需改动。
roll.shortage:
  en: >-
    SKU {sku}: version {version} offers {left} instead of {unsold}, because your stock table has no more free.
    If you restock, `reconciler status` shows any step that is needed to sell the rest.
  zh: SKU {sku}：库存表中的空闲库存不足，版本 {version} 的可售数量为 {left}，而非 {unsold}。补货后，如需操作才能出售其余库存，`reconciler status` 会给出提示。
roll.excess:
  en: >-
    SKU {sku}: Redis offers {excess} more than your stock table has free, so the last buyers may be rejected.
    Correct the table, or run `reconciler scope supply {flags} --follow --reason shortage` if it is right.
  zh: SKU {sku}：Redis 中的可售数量比库存表的空闲库存多 {excess}，最后的用户可能被拒绝。请更正库存表；如果库存表无误，请运行 `reconciler scope supply {flags} --follow --reason shortage`。
roll.excess_unchecked:
  en: 'Redis may offer more units than the shop has: {error}.'
  zh: Redis 中的可售数量可能多于商城库存：{error}。
roll.excess_after:
  en: >-
    A roll can pass the excess on to the new version. Once that is open, run `reconciler reconcile --repair --activity {activity}`,
    and decide its task in `reconciler task list`.
  zh: 版本切换可能把多出的数量带入新版本。新版本开售后，请运行 `reconciler reconcile --repair --activity {activity}`，再处理 `reconciler task list` 中新版本的任务。
roll.dead_letters:
  en: >-
    Dead letters delay the roll. When their reservations expire, a `dead_letter` task offers to resend them, unless they are released automatically.
    To refuse such a buyer now, commit `SELECT seckill.reject_reservation(reservation_id, reason)` with the consumer's login.
    That is permanent, but never affects an existing order. Reservations ({named} of {all}): {ids}
  zh: 死信拖延了版本切换。预占过期后，若未被自动释放，可通过 `dead_letter` 任务重发。如需立即拒绝这些用户，请用消费者的账号执行并提交 `SELECT seckill.reject_reservation(reservation_id, reason)`。拒绝不可撤销，但不影响已有订单。预占（共 {all} 条，列出 {named} 条）：{ids}
roll.waits_again:
  en: >-
    More undecided reservations delay the roll. A buyer whom the consumer declines silently holds it up until the reservation
    expires, so have the consumer reject explicitly, with `seckill.reject_reservation`. `reconciler status` shows other causes, such as a backlog.
  zh: 又有待判定的预占拖延了版本切换。消费者静默拒绝的用户会使切换一直等到预占过期，请让消费者通过 `seckill.reject_reservation` 显式拒单。消息积压等其他原因见 `reconciler status`。
roll.waits_selling:
  en: >-
    The sale stays open while the roll waits for the daemon to decide {n} older reservations. That can take until they
    expire.
  one: The sale stays open while the roll waits for the daemon to decide 1 older reservation. That can take until it expires.
  zh: 秒杀照常进行，版本切换先等待守护进程处理完 {n} 个较早的预占，最长可能等到其过期。
roll.waits_paused:
  en: 'The sale is paused. Waiting for the daemon to settle undecided reservations: {n} in the indexes.'
  zh: 秒杀已暂停，正在等待守护进程处理待判定的预占：索引中还有 {n} 条。
ask.replace:
  en: The new version ends the current one permanently, and gets none of its units.
  zh: 新版本会永久结束当前版本，且不会继承其库存。
left_out.line:
  en: 'SKU {skus}: skipped. {why}'
  zh: 已跳过 SKU {skus}。{why}
task.try_grouped:
  en: 'Tasks: {tasks}. Kinds and causes: {groups}. `--grouped` shows one row for each of those.'
  zh: 共 {tasks} 个任务，按类型和原因分为 {groups} 组。加 `--grouped` 可按组查看。
task.beyond_max:
  en: '{n} more tasks are not in this plan, since `--max` is {max}. Raise it, or run the command again.'
  one: 1 more task is not in this plan, since `--max` is {max}. Raise it, or run the command again.
  zh: 因 `--max` 为 {max}，另有 {n} 个任务未列入本次计划。请调大该值，或再次运行命令。
task.confirm_end:
  en: Close these {n} tasks?
  one: Close this task?
  zh: 确认结束以上 {n} 个任务？
left_out.closed:
  en: It is closed permanently.
  zh: 已永久关闭。
left_out.closed_buckets:
  en: This applies only to its permanently closed buckets.
  zh: 仅跳过其已永久关闭的库存桶。
left_out.ended:
  en: It has ended. To sell it again, name this SKU.
  zh: 已结束。如需重新售卖，请单独指定该 SKU。
left_out.lost:
  en: Redis has lost one of its buckets, which cannot sell. Approve its `config_missing` task to rebuild it, or abandon it by closing it.
  zh: Redis 已丢失其库存桶，该桶无法售卖。请批准其 `config_missing` 任务以重建，或关闭该桶以放弃它。
left_out.unopened:
  en: Its creation or roll is unfinished, so it does not sell yet. Run that command again.
  zh: 其创建或版本切换尚未完成，还未开始售卖。请重新运行该命令。
left_out.reopened:
  en: >-
    It was closed permanently, but Redis has lost that and may sell again. Close it once more: `reconciler scope close
    {flags}`
  zh: 该秒杀已永久关闭，但 Redis 丢失了这一状态，可能仍在售卖。请再次关闭：`reconciler scope close {flags}`
left_out.rolling:
  en: >-
    A roll has paused it. Finish that with `{command}`, or abort it with `reconciler scope roll --activity {activity}
    --abort`
  zh: 版本切换已将其暂停。用 `{command}` 完成切换，或用 `reconciler scope roll --activity {activity} --abort` 取消切换。
left_out.paused:
  en: '{why}. It stays paused until you run `reconciler scope resume {flags}`'
  zh: '{why}。它将保持暂停，直到执行 `reconciler scope resume {flags}`'
left_out.pause_lost:
  en: '{why}. Redis has lost that pause, so it is selling. Pause it again with `reconciler scope pause {flags}`'
  zh: '{why}。但 Redis 丢失了这次暂停，它仍在售卖。请再次暂停：`reconciler scope pause {flags}`'
pause.lost:
  en: 'SKU {skus}: Redis has lost buckets. Their pause is recorded, so a rebuild will not open them.'
  zh: SKU {skus}：Redis 已丢失其库存桶。暂停已记录，重建后不会开放。
resume.lifts:
  en: 'SKU {sku} goes on sale again. {why}'
  zh: SKU {sku} 将恢复售卖。{why}
left_out.damaged:
  en: 'Its counters in Redis are damaged, so it sells nothing. Recount it first: run `reconciler reconcile {flags}`, and follow the task that opens.'
  zh: 它在 Redis 中的计数已损坏，无法售卖。请先重新盘点：执行 `reconciler reconcile {flags}`，再按随后出现的任务处理。
left_out.unread:
  en: 'It cannot be read, and may be unchanged. Try again once Redis is reachable: {error}'
  zh: 无法读取，状态可能未改变。请在 Redis 恢复响应后重试：{error}
task.none:
  en: no tasks
  zh: 没有任务
task.heading:
  en: 'task {task}: {title}, {scope}'
  zh: 任务 {task}：{title}，{scope}
task.count:
  en: '{count}, reported {n} times'
  one: '{count}, reported once'
  zh: '{count}（上报 {n} 次）'
task.decided:
  en: '{at} by {by}'
  zh: '{at}，操作人 {by}'
task.no_proposal:
  en: 'nothing can be proposed now: {error}'
  zh: 暂时无法给出处理方案：{error}
task.no_reservations:
  en: this task has nothing to approve now
  zh: 该任务目前没有可批准的操作
task.resolved:
  en: 'nothing is left in the task: it is resolved'
  zh: 已全部处理完，任务关闭
task.awaits_orders:
  en: the task closes automatically when the orders arrive; if it stays open, check the consumer again
  zh: 订单生成后任务会自动关闭；若仍未关闭，请再次排查消费者
task.in_flight:
  en: '`--max` also covers {n} with a message in flight: released at the expiry if the consumer takes it and makes no order'
  zh: '`--max` 还涵盖 {n} 条消息尚在途中的预占：若被消费却未成单，将在过期时释放'
task.truncated:
  en: 'the task has more reservations: `--max` is {max}'
  zh: 该任务下还有更多预占：当前 `--max` 为 {max}
task.unclear:
  en: '{n} more may belong to it: evidence is missing'
  zh: 另有 {n} 条因证据不足无法判断
task.confirm:
  en: Apply these {n}?
  zh: 确认执行以上 {n} 项？
task.still_paused:
  en: 'The sale is still paused. To sell again: `reconciler scope resume {flags}`'
  zh: 秒杀仍处于暂停状态。恢复秒杀：`reconciler scope resume {flags}`
task.alike:
  en: This activity has {n} such tasks, and the steps cover them all. To decide only this one, pass {task} instead of `--kind` and its filters.
  zh: 该活动共有 {n} 个同类任务，以上步骤针对全部任务。只处理本任务时，请用 {task} 代替 `--kind` 及其筛选条件。
task.needs_answer:
  en: '{question} Give the answer with `--reason`. {wait}'
  zh: '{question}请用 `--reason` 填写。{wait}'
task.no_answer:
  en: 'The audit trail will say that no reason was given. Next time, answer this with `--reason`: {question}'
  zh: '审计记录将注明“未说明原因”。下次请用 `--reason` 回答：{question}'
show.nothing:
  en: nothing was found
  zh: 未查到记录
show.result:
  en: '{scope}: {status} (code {code}), user {user}'
  zh: '{scope}：{status}（结果码 {code}），用户 {user}'
show.inactive:
  en: '{order} (not active)'
  zh: '{order}（已失效）'
show.order_of:
  en: '{order} of reservation {id}'
  zh: '{order}，对应预占 {id}'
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
migrate.waiting:
  en: '{step} is waiting for the PostgreSQL session with {session}. Let that session finish, or end it with pg_terminate_backend. You can also interrupt this command and rerun it later.'
  zh: '{step} 正在等待 PostgreSQL 会话 {session}。请等该会话结束，或用 pg_terminate_backend 终止它。也可以中断本命令，稍后重新运行。'
doctor.fine:
  en: nothing is broken, and there are no warnings
  zh: 没有故障，也没有警告
doctor.summary:
  en: '{ok} ok, {warnings} warnings, {broken} broken ({unread} could not be checked)'
  zh: 正常 {ok} 项，警告 {warnings} 项，故障 {broken} 项（{unread} 项无法检查）
account.title:
  en: Sale report for activity {activity}
  zh: 活动 {activity} 的秒杀账单
account.title_sku:
  en: Sale report for activity {activity}, SKU {sku}
  zh: 活动 {activity} / SKU {sku} 的秒杀账单
account.footer:
  en: Generated at {at}. All times are {zone}.
  zh: 生成于 {at}。所有时间均为 {zone}。
account.lead_sold:
  en: '{sold} of {units} units are sold.'
  zh: 可售 {units} 件，已售 {sold} 件。
account.lead_buyers:
  en: Of {queued} buyers who were told "queued", {nothing} got no order.
  zh: '{queued} 人次收到“排队中”，其中 {nothing} 人次未成单。'
account.lead_waiting:
  en: '{n} are still waiting.'
  one: 1 is still waiting.
  zh: '{n} 人次仍在等待。'
account.lead_clear:
  en: Every unit and every such buyer is accounted for.
  zh: 每件库存、每位排队用户都有下落。
account.lead_units_clear:
  en: Every unit is accounted for.
  zh: 每件库存都有下落。
account.lead_restored:
  en: Redis lost reservations, and {n} were restored from their orders. Other buyers may have been told "queued" and got no order. They left no record and are not counted here.
  one: Redis lost reservations, and 1 was restored from its order. Other buyers may have been told "queued" and got no order. They left no record and are not counted here.
  zh: Redis 曾丢失预占，其中 {n} 条已按订单恢复。可能另有用户收到“排队中”却未成单，他们没有留下记录，未计入本账单。
account.lead_lost:
  en: Redis lost data of this sale. Buyers who were told "queued" and got no order may be missing here.
  zh: Redis 曾丢失该秒杀的数据。收到“排队中”却未成单的用户可能未计入本账单。
account.lead_archived:
  en: 'Orders that were archived or deleted, and do not count as sold: {n}.'
  zh: 另有 {n} 笔订单已归档或已删除，不计入已售。
account.lead_unexplained:
  en: 'The records do not explain everything. Units: {units}. Buyers: {buyers}.'
  zh: 有记录无法解释的差额：库存 {units} 件，用户 {buyers} 人次。
account.lead_unknown:
  en: Part of this sale is unavailable in Redis and has no stored report. Figures that only Redis held are shown as unknown.
  zh: Redis 中已查不到本场的部分数据，且该部分未保存账单。只有 Redis 记录过的数字显示为“未知”。
account.lead_unread:
  en: Some data could not be read, so this report may be incomplete. See the list below.
  zh: 部分数据未能读取，内容可能不全，详见下方列表。
account.lead_moving:
  en: The sale was active while it was counted, which can leave a small discrepancy.
  zh: 统计期间秒杀仍在进行，可能留下少量差额。
account.lead_consistent:
  en: A deep reconciliation found Redis and PostgreSQL consistent.
  zh: 深度对账确认 Redis 与 PostgreSQL 一致。
account.lead_drift:
  en: >-
    A deep reconciliation found that Redis and PostgreSQL differ. While Redis holds the sale, `reconciler reconcile --deep
    --activity {activity}` says what to do.
  zh: 深度对账发现 Redis 与 PostgreSQL 有差异。Redis 仍保留该秒杀时，可用 `reconciler reconcile --deep --activity {activity}` 查看处理办法。
account.lead_incomplete:
  en: The deep reconciliation could not read everything, so it is inconclusive.
  zh: 深度对账未能读全数据，不能证明两边一致。
account.lead_not_compared:
  en: Not every version has had a deep reconciliation. The last table says which.
  zh: 部分版本没有深度对账结论，详见最后一张表。
account.lead_beyond_quota:
  en: That includes {n} paid late beyond the quota, from the shop's other stock.
  zh: 其中 {n} 件是超出投放量的延迟支付，由商城的其他库存履约。
account.paid_beyond_quota:
  en: Paid beyond the quota
  zh: 超出投放量的延迟支付
account.lead_without_order:
  en: The shop counts {n} more as sold without an order of this sale.
  zh: 另有 {n} 件被商城计为已售，但没有本场的订单。
account.lead_as_of:
  en: The numbers are as of {at} {zone}.
  zh: 数据截至 {at}（{zone}）。
account.lead_between:
  en: The numbers were counted between {from} and {to} {zone}.
  zh: 数据统计于 {from} 至 {to}（{zone}）。
account.lead_may_change:
  en: They can still change, since orders may yet be made, paid or cancelled.
  zh: 订单仍可能生成、付款或取消，数字还会变化。
account.lead_final:
  en: They are final. Later changes of orders do not alter them.
  zh: 账单已定稿，订单此后的变化不再计入。
account.sold_without_order:
  en: Counted as sold without an order
  zh: 计为已售但无订单
account.supplies:
  en: Stock adjustments
  zh: 库存增减记录
account.supply:
  en: Change
  zh: 类型
account.supply_plain:
  en: added or withdrawn
  zh: 追加或撤回
account.supply_withheld:
  en: no longer free in the shop, or put back
  zh: 商城已无此库存，或其回补
account.supply_followed:
  en: followed the shop's stock
  zh: 跟随商城库存
account.supply_carried:
  en: moved from or to an earlier version
  zh: 与旧版本之间调拨
account.supply_replaced:
  en: unsold when a later round replaced it
  zh: 被后一轮取代时未售出
account.from_stored_and_orders:
  en: the report stored at {at} and current orders
  zh: '{at} 保存的账单，以及当前的订单'
account.not_compared:
  en: not compared
  zh: 未比对
account.picture_units:
  en: Where the units went
  zh: 库存去向
account.picture_sales:
  en: Units sold over time ({zone})
  zh: 累计售出（{zone}）
account.no_orders:
  en: No active order has a time
  zh: 没有带下单时间的有效订单
account.units:
  en: Units
  zh: 库存
account.buyers:
  en: Buyers
  zh: 用户
account.waits:
  en: Order wait time
  zh: 等待成单的时间
account.daemon:
  en: What the daemon did
  zh: 守护进程的贡献
account.item:
  en: Item
  zh: 项目
account.unit_units:
  en: Units
  zh: 件
account.unit_buyers:
  en: Buyers
  zh: 人次
account.unit_time:
  en: Value
  zh: 数值
account.unit_count:
  en: Count
  zh: 数量
account.offered:
  en: Offered
  zh: 投放
account.added:
  en: Added
  zh: 追加
account.withdrawn:
  en: Withdrawn
  zh: 撤回
account.total_units:
  en: Total
  zh: 总量
account.to_sell:
  en: To sell
  zh: 可售合计
account.sold:
  en: Sold
  zh: 已售
account.paid:
  en: Paid
  zh: 已付款
account.unpaid:
  en: Unpaid
  zh: 未付款
account.held_by_cancelled:
  en: Held by cancelled orders
  zh: 已取消订单占用
account.held_for_waiting:
  en: Held for waiting buyers
  zh: 排队用户占用
account.available:
  en: Available
  zh: 可用
account.left:
  en: Left
  zh: 剩余
account.units_archived:
  en: Held by archived or deleted orders
  zh: 已归档或已删除订单占用
account.buyers_archived:
  en: Order archived or deleted
  zh: 订单已归档或已删除
account.units_unexplained:
  en: Unexplained units
  zh: 去向不明的库存
account.queued:
  en: Told "queued"
  zh: 收到“排队中”
account.ordered:
  en: Ordered
  zh: 已成单
account.cancelled:
  en: Ordered and cancelled
  zh: 成单后取消
account.refused:
  en: Refused by the shop
  zh: 商城拒单
account.released:
  en: Released
  zh: 已释放
account.waiting:
  en: Still waiting
  zh: 仍在等待
account.buyers_unexplained:
  en: Unexplained buyers
  zh: 结果不明的用户
account.turned_away:
  en: Requests turned away, at least
  zh: 未抢到的请求（至少）
account.other_reasons:
  en: other reasons
  zh: 其他原因
account.median:
  en: Median
  zh: 中位数
account.p99:
  en: 99 % within
  zh: 99% 不超过
account.longest:
  en: Longest
  zh: 最长
account.timed:
  en: Orders that could be timed
  zh: 可计时的订单数
account.resent:
  en: Active orders after a message was sent again
  zh: 补发消息后生成的有效订单
account.units_released:
  en: Units put back after a refusal or release
  zh: 拒单或释放后回补的库存
account.units_returned:
  en: Units put back after a cancellation
  zh: 取消订单后退回的库存
account.sold_again:
  en: Units sold only because they were put back
  zh: 因回补而再次售出的库存
account.repairs:
  en: Repairs
  zh: 自动修复
account.decided:
  en: Decisions by people
  zh: 人工处理
account.unknown:
  en: unknown
  zh: 未知
account.ms:
  en: '{n} ms'
  zh: '{n} 毫秒'
account.seconds:
  en: '{n} s'
  zh: '{n} 秒'
account.minutes:
  en: '{n} min'
  zh: '{n} 分钟'
account.in_ms:
  en: '{label} (ms)'
  zh: '{label}（毫秒）'
account.by_sku:
  en: '{heading}, by SKU'
  zh: 各 SKU：{heading}
account.total:
  en: Total
  zh: 合计
account.total_row:
  en: (total)
  zh: （合计）
account.activity:
  en: Activity
  zh: 活动
account.reasons:
  en: Why buyers got no order, by SKU
  zh: 各 SKU：未成单的原因
account.outcome:
  en: Outcome
  zh: 结果
account.reason:
  en: Reason
  zh: 原因
timeline.heading:
  en: Timeline
  zh: 时间线
timeline.time:
  en: Time
  zh: 时间
timeline.event:
  en: Event
  zh: 事件
timeline.unread:
  en: Some records could not be read, so events may be missing.
  zh: 部分记录无法读取，事件可能不全。
timeline.sku:
  en: SKU {sku}
  zh: SKU {sku}
timeline.skus:
  en: '{n} SKUs'
  zh: '{n} 个 SKU'
timeline.under_a_second:
  en: less than 1 s
  zh: 不到 1 秒
timeline.seconds:
  en: '{s} s'
  zh: '{s} 秒'
timeline.minutes:
  en: '{min} min {s} s'
  zh: '{min} 分 {s} 秒'
timeline.hours:
  en: '{h} h {min} min'
  zh: '{h} 小时 {min} 分钟'
timeline.over:
  en: '{text} (over {time})'
  zh: '{text}（历时 {time}）'
timeline.reason:
  en: ' ("{reason}")'
  zh: （“{reason}”）
timeline.opened:
  en: 'Opened: {skus}, {n} units'
  one: 'Opened: {skus}, {n} unit'
  zh: 开售：{skus}，共 {n} 件
timeline.sold_out:
  en: '{skus} sold out, after {after}'
  zh: '{skus} 售罄，用时 {after}'
timeline.first_sold_out:
  en: First SKU sold out, after {after}
  zh: 首个 SKU 售罄，用时 {after}
timeline.within_a_minute:
  en: '{n} of {of} within a minute'
  zh: '{of} 个中有 {n} 个在一分钟内售罄'
timeline.more_sold_out:
  en: '{n} of {of} SKUs had sold out, after {after}'
  zh: '{of} 个 SKU 中已有 {n} 个售罄，用时 {after}'
timeline.ended:
  en: 'Ended: {skus}'
  zh: 秒杀结束：{skus}
timeline.halted:
  en: 'Releases halted in {skus}: {n} buyers without an answer'
  one: 'Releases halted in {skus}: {n} buyer without an answer'
  zh: '{skus} 的库存释放已熔断：{n} 位用户未得到结果'
timeline.halt_ended:
  en: Halt ended, after {after}
  zh: 熔断解除，历时 {after}
timeline.incident_began:
  en: 'Incident began: {title}'
  zh: 故障开始：{title}
timeline.incident_lasted:
  en: 'For {after}: {title}'
  zh: 历时 {after}：{title}
timeline.incident_continues:
  en: 'Ongoing: {title}'
  zh: 仍在持续：{title}
timeline.incident_ended:
  en: 'Incident ended, after {after}: {title}'
  zh: 故障已结束，历时 {after}：{title}
timeline.incident_flapped:
  en: 'Incident ended, after coming and going for {after}: {title}'
  zh: 故障已结束，其间反复出现，共历时 {after}：{title}
timeline.incident_last_seen:
  en: 'Incident last seen, after {after}; no daemon saw its end: {title}'
  zh: 最后一次观察到故障，已持续 {after}，结束时间未知：{title}
timeline.wait_lost:
  en: 'Last seen after {after}. Redis had lost data of this activity, so these buyers may have no order: {title}'
  zh: 持续 {after}后不再出现，但 Redis 曾丢失该活动的数据，这些用户可能并未成单：{title}
timeline.task_opened:
  en: '{title} ({skus})'
  zh: '{title}（{skus}）'
timeline.task_closed:
  en: 'Task closed, after {after}: {title}'
  zh: 任务已关闭，历时 {after}：{title}
timeline.resent_lost:
  en: resent {n} lost order messages
  one: resent {n} lost order message
  zh: 重发了 {n} 条丢失的下单消息
timeline.resent_unconfirmed:
  en: sent {n} order messages that no broker had confirmed
  one: sent {n} order message that no broker had confirmed
  zh: 补发了 {n} 条未获 Broker 确认的下单消息
timeline.resent_probes:
  en: resent {n} order messages to probe the consumer
  one: resent {n} order message to probe the consumer
  zh: 重发了 {n} 条下单消息以探测消费者
timeline.by_owner:
  en: the shop's own tool {text}
  zh: 商城自己的工具{text}
timeline.released:
  en: 'released {n} units: {why}'
  one: 'released {n} unit: {why}'
  zh: 释放了 {n} 件库存：{why}
timeline.rejected:
  en: the shop refused {n} buyers
  one: the shop refused {n} buyer
  zh: 商城拒绝了 {n} 位用户
timeline.returned:
  en: put {n} units of cancelled orders back on sale
  one: put {n} unit of a cancelled order back on sale
  zh: 退回了已取消订单的 {n} 件库存
timeline.returned_at_most:
  en: put up to {n} units of cancelled orders back on sale
  one: put {n} unit of a cancelled order back on sale
  zh: 退回了已取消订单的至多 {n} 件库存
timeline.return_skipped:
  en: skipped {n} of those returns
  zh: 其中 {n} 件已跳过
timeline.order_lacks_unit:
  en: found {n} orders without a unit
  one: found {n} order without a unit
  zh: 发现 {n} 个订单没有库存
timeline.order_got_unit:
  en: allocated units to {n} waiting orders
  one: allocated a unit to {n} waiting order
  zh: 为 {n} 个等待中的订单补扣了库存
timeline.created:
  en: created {skus} with {n} units
  one: created {skus} with {n} unit
  zh: 创建了 {skus}，共 {n} 件
timeline.rolled:
  en: rolled {skus} to a new version
  zh: 将 {skus} 切换到新版本
timeline.rescheduled:
  en: rescheduled {skus}
  zh: 修改了 {skus} 的时间
timeline.stock_layout_stated:
  en: stated the stock layout of {skus}
  zh: 声明了 {skus} 的库存布局
timeline.orders_placed:
  en: recorded the version of orders in {skus}
  zh: 记录了 {skus} 的订单所属版本
timeline.roll_opened:
  en: opened the new version of {skus}
  zh: 开放了 {skus} 的新版本
timeline.roll_restored:
  en: restored the lost roll of {skus}
  zh: 恢复了 {skus} 丢失的版本切换记录
timeline.state_changed:
  en: changed the state of {skus}
  zh: 变更了 {skus} 的状态
timeline.resumed:
  en: resumed {skus}
  zh: 恢复了 {skus} 的售卖
timeline.paused:
  en: paused {skus}
  zh: 暂停了 {skus} 的售卖
timeline.closed:
  en: closed {skus}
  zh: 关闭了 {skus}
timeline.held:
  en: put repairs on hold in {skus}
  zh: 暂停了 {skus} 的自动修复
timeline.unheld:
  en: lifted the hold in {skus}
  zh: 恢复了 {skus} 的自动修复
timeline.added:
  en: added {n} units to {skus}
  one: added {n} unit to {skus}
  zh: 为 {skus} 追加了 {n} 件库存
timeline.repaid:
  en: took {n} units of {skus} for orders that were paid late
  one: took {n} unit of {skus} for an order that was paid late
  zh: 从 {skus} 划出 {n} 件库存给逾期付款的订单
timeline.withheld:
  en: took {n} units of {skus} off sale, which the shop no longer has free
  one: took {n} unit of {skus} off sale, which the shop no longer has free
  zh: '{skus} 有 {n} 件库存在商城中已无剩余，已停售'
timeline.put_back:
  en: put {n} units of {skus} back on sale, which the shop has free again
  one: put {n} unit of {skus} back on sale, which the shop has free again
  zh: '{skus} 有 {n} 件库存在商城中又有剩余，已恢复售卖'
timeline.withdrew:
  en: withdrew up to {n} units from {skus}
  one: withdrew up to {n} unit from {skus}
  zh: 从 {skus} 撤回至多 {n} 件库存
timeline.transferred:
  en: planned transfers of {n} units between buckets
  one: planned a transfer of {n} unit between buckets
  zh: 发起库存桶间调拨，共 {n} 件
timeline.repair_started:
  en: 'started {n} repairs: {title}'
  one: 'started {n} repair: {title}'
  zh: 开始了 {n} 项修复：{title}
timeline.repaired:
  en: 'made {n} repairs: {title}'
  one: 'made {n} repair: {title}'
  zh: 完成了 {n} 项修复：{title}
timeline.repair_unchanged:
  en: 'tried {n} repairs without effect: {title}'
  one: 'tried {n} repair without effect: {title}'
  zh: 有 {n} 项修复未生效：{title}
timeline.restored:
  en: restored {n} reservations that Redis had lost
  one: restored {n} reservation that Redis had lost
  zh: 恢复了 Redis 丢失的 {n} 条预占
timeline.resent:
  en: resent {n} messages
  one: resent {n} message
  zh: 重发了 {n} 条消息
timeline.approved_release:
  en: 'released {n} units: {title}'
  one: 'released {n} unit: {title}'
  zh: 释放了 {n} 件库存：{title}
timeline.recounted:
  en: recounted {skus}
  zh: 重新盘点了 {skus}
timeline.releases_approved:
  en: approved releasing {n} more if their orders never come
  zh: 批准另外 {n} 件在始终未成单时释放
timeline.accepted:
  en: 'accepted {n} differences: {title}'
  one: 'accepted {n} difference: {title}'
  zh: 接受了 {n} 处差异：{title}
timeline.rebuild_started:
  en: started to rebuild {skus}
  zh: 开始重建 {skus}
timeline.rebuilt:
  en: rebuilt {skus}
  zh: 重建了 {skus}
timeline.task_resolved:
  en: 'resolved {n} tasks: {title}'
  one: 'resolved {n} task: {title}'
  zh: 解决了 {n} 个任务：{title}
timeline.task_rejected:
  en: 'rejected {n} tasks: {title}'
  one: 'rejected {n} task: {title}'
  zh: 拒绝了 {n} 个任务：{title}
timeline.mode_observe:
  en: stopped all repairs
  zh: 停止了全部自动修复
timeline.mode_act:
  en: switched repairs on
  zh: 开启了自动修复
timeline.job_paused:
  en: paused the job {name}
  zh: 暂停了作业 {name}
timeline.job_resumed:
  en: resumed the job {name}
  zh: 恢复了作业 {name}
timeline.job_run:
  en: started the job {name}
  zh: 手动运行了作业 {name}
timeline.other:
  en: 'recorded: {title}'
  zh: 记录：{title}
account.decisions:
  en: Operator decision log
  zh: 人工处理记录
account.task:
  en: Task
  zh: 任务
account.decision:
  en: Decision
  zh: 处理结果
account.actor:
  en: By
  zh: 操作人
account.last:
  en: Last
  zh: 最近一次
account.accepted:
  en: Accepted differences
  zh: 已接受的差异
account.difference:
  en: Difference
  zh: 差异
account.unread:
  en: What could not be read
  zh: 未能读取的数据
account.technical:
  en: Technical detail
  zh: 技术细节
account.comparison_itself:
  en: the reconciliation
  zh: 对账本身
account.source:
  en: Source
  zh: 来源
account.of:
  en: Applies to
  zh: 范围
account.versions:
  en: How it was counted
  zh: 统计依据
account.version:
  en: Version
  zh: 版本
account.period:
  en: On sale
  zh: 售卖时间
account.counted_from:
  en: Counted from
  zh: 数据来源
account.comparison:
  en: Deep reconciliation
  zh: 深度对账
account.comparison_column:
  en: Deep comparison
  zh: 深度对账
account.compared:
  en: '{verdict} at {at}'
  zh: '{verdict}（{at}）'
account.from_live:
  en: Redis and PostgreSQL, now
  zh: Redis 与 PostgreSQL 的当前数据
account.from_stored:
  en: the report stored at {at}
  zh: '{at} 保存的账单'
account.from_orders:
  en: the orders alone
  zh: 仅订单
buyers.title:
  en: Buyers of activity {activity} who got no order
  zh: 活动 {activity} 未成单的用户
buyers.lead:
  en: '{n} reservations were told "queued" and ended without an order.'
  one: 1 reservation was told "queued" and ended without an order.
  zh: '{n} 条预占收到“排队中”后未能成单。'
buyers.hashed:
  en: Users appear under pseudonyms. Their real ids need a login with the role `seckill_operator`.
  zh: 用户以化名显示。查看真实 ID 需要具有 `seckill_operator` 角色的数据库账号。
buyers.omitted:
  en: The undecided and the newest reservations are shown. {n} older ones are omitted; search for them by order number.
  one: The undecided and the newest reservations are shown. One older one is omitted; search for it by order number.
  zh: 只显示待判定的和最新的预占，另有 {n} 条更早的未显示，可按订单号查找。
buyers.lost:
  en: Redis lost records of {n} activities ({activities}). It is unknown who got no order before that loss, unless a stored sale report or a refusal by seckill.place_order names them.
  one: Redis lost records of activity {activities}. It is unknown who got no order before that loss, unless a stored sale report or a refusal by seckill.place_order names them.
  zh: Redis 曾丢失 {n} 个活动（{activities}）的记录。此前未成单的用户无法得知，除非已保存的秒杀账单或下单函数的拒单记录中有记名。
buyers.unnamed:
  en: The buyers of {n} listed reservations are unknown, because no record names them.
  one: The buyer of 1 listed reservation is unknown, because no record names them.
  zh: 名单中有 {n} 条预占的用户未知，因为没有任何记录写明其用户。
buyers.heading:
  en: Buyers
  zh: 用户
buyers.user:
  en: User
  zh: 用户 ID
buyers.user_hash:
  en: User (pseudonym)
  zh: 用户（化名）
buyers.reservation:
  en: Reservation
  zh: 预占
buyers.reason_code:
  en: Code of the reason
  zh: 原因代码
buyers.reserved_at:
  en: Queued at ({zone})
  zh: 排队时间（{zone}）
buyers.decided_at:
  en: Ended at ({zone})
  zh: 结束时间（{zone}）
buyers.has_order:
  en: Has another order of this SKU
  zh: 另有该 SKU 的订单
reason.none:
  en: no reason was recorded
  zh: 未记录原因
reason.lost:
  en: the order message was lost
  zh: 下单消息丢失
reason.no_order:
  en: the shop made no order and gave no reason
  zh: 商城未生成订单，也未给出原因
reason.failed:
  en: the shop failed on the order message again and again
  zh: 商城多次处理下单消息均失败
reason.unsent:
  en: the order message was never sent
  zh: 下单消息始终未能发出
reason.declined:
  en: the shop declined and gave no reason
  zh: 商城拒绝下单，未给出原因
reason.failed_approved:
  en: the shop failed on the order message, and an operator gave it up
  zh: 商城处理下单消息失败，由操作人释放
reason.unsent_approved:
  en: the order message could not be sent, and an operator gave it up
  zh: 下单消息无法发出，由操作人释放
reason.forced:
  en: no order came in time, and an operator gave it up
  zh: 迟迟未成单，由操作人释放
reason.orphan:
  en: its record was lost, and an operator released it
  zh: 预占记录丢失，由操作人释放
reason.order_lost:
  en: its order was lost, and an operator released it
  zh: 订单丢失，由操作人释放
reason.rolled_back:
  en: the shop cancelled its order by deleting it, and an operator released it
  zh: 商城以删除订单的方式取消了购买，由操作人释放
reason.rejected:
  en: the shop refused the purchase
  zh: 商城拒绝下单
reason.other:
  en: another reason
  zh: 其他原因
reason.leaked:
  en: nothing followed it up any more, and an operator released it
  zh: 预占已无人跟进，由操作人释放
story.began:
  en: The buyer was told "queued" {at}.
  zh: 用户{at}收到“排队中”。
story.ordered:
  en: Order {order} was created {at}.
  zh: 订单 {order} {at}生成。
story.cancelled:
  en: Order {order} was created {at}, and later cancelled.
  zh: 订单 {order} {at}生成，之后被取消。
story.returned:
  en: Its unit went back on sale {at}.
  zh: 其库存{at}退回重新售卖。
story.paid_late:
  en: It was cancelled, and paid late after its unit had gone back on sale.
  zh: 该订单曾被取消，在其库存退回重新售卖之后才延迟支付。
story.refused:
  en: 'The shop refused the order {at}: {reason}.'
  zh: 商城{at}拒单：{reason}。
story.released:
  en: 'The reservation was released without an order {at}: {reason}.'
  zh: 该预占未成单，{at}被释放：{reason}。
story.waiting:
  en: There is no order yet, and the unit is still held.
  zh: 目前尚未成单，库存仍为其保留。
story.order_gone:
  en: An order was created, but PostgreSQL no longer shows it.
  zh: 订单曾经生成，但 PostgreSQL 中已查不到。
story.unexplained:
  en: The records do not show how it ended.
  zh: 现有记录无法说明其结果。
story.at:
  en: at {time} {zone}
  zh: 于 {time}（{zone}）
story.no_time:
  en: at an unknown time
  zh: 于未知时间
sales.title:
  en: Sales
  zh: 各场秒杀
sales.caption:
  en: Each version with its buckets summed; - is unknown
  zh: 每个版本一行，各库存桶已合计；“-”表示未知
sales.sku:
  en: SKU
  zh: SKU
sales.result:
  en: Result
  zh: 结论
sales.agree:
  en: Redis and the orders agree
  zh: Redis 与订单一致
sales.differ:
  en: Redis and the orders differ
  zh: Redis 与订单不一致
sales.unread:
  en: It could not be compared in full
  zh: 未能完整比对
report.title:
  en: 'Reconciliation: {verdict}'
  zh: 对账结论：{verdict}
report.means_consistent:
  en: Redis and PostgreSQL agree in everything that was compared.
  zh: 在比对过的范围内，Redis 与 PostgreSQL 完全一致。
report.means_drift:
  en: Redis and PostgreSQL differ, and a recheck confirmed it.
  zh: Redis 与 PostgreSQL 存在差异，复查后依然存在。
report.means_incomplete:
  en: Not everything could be read or settled. There may be more than is shown.
  zh: 部分数据未能读取或未能判定，实际问题可能多于所列。
report.run:
  en: Run
  zh: 对账编号
report.deep:
  en: deep
  zh: 深度
report.quick:
  en: quick
  zh: 快速
report.finished:
  en: Finished
  zh: 完成时间
report.after:
  en: '{at} after {took}'
  zh: '{at}，耗时 {took}'
report.scopes_title:
  en: Buckets
  zh: 库存桶
report.scopes_note:
  en: Counts per bucket; - is unknown
  zh: 各库存桶的数字；“-”表示未知
report.scopes_with:
  en: '{n} {verdict}'
  zh: '{n} 个{verdict}'
report.scopes_moving:
  en: '{n} changing'
  zh: '{n} 个变动中'
report.scopes_resting:
  en: '{n} unchanged in ended sales and not rechecked'
  zh: '{n} 个属于已结束且无变化的秒杀，未重新比对'
report.none:
  en: none
  zh: 无
report.findings_title:
  en: Findings
  zh: 差异
report.findings_of:
  en: Findings for {check}
  zh: '{check} 的差异明细'
report.no_finding:
  en: No findings.
  zh: 没有差异。
report.no_finding_read:
  en: No findings in the data that could be read.
  zh: 已读取的数据中没有差异。
report.incomplete:
  en: Incomplete
  zh: 未读全
report.incomplete_note:
  en: What could not be read or settled is unknown, and not zero
  zh: 未能读取或判定的数据是未知，而不是零
report.overdue:
  en: Overdue reservations
  zh: 超时未了结的预占
report.not_made:
  en: Skipped checks
  zh: 未执行的检查
report.not_made_note:
  en: Checks that had nothing to compare
  zh: 没有可比对内容的检查项
report.settings:
  en: Server settings
  zh: 服务器配置
report.settings_count:
  en: '{n} notes, at the end'
  one: 1 note, at the end
  zh: '{n} 条提醒，见文末'
report.next:
  en: What to do next
  zh: 下一步
report.step_none:
  en: Nothing.
  zh: 无需处理。
report.step_unread:
  en: >-
    Some evidence was unreadable or inconclusive. Check what is incomplete, fix its source and run again. Until then, there
    may be more findings.
  zh: 部分证据未能读取或判定：请查看未读全的内容，修复对应的服务后重新对账。在此之前，这里列出的问题未必是全部。
report.step_failed:
  en: '{n} repairs failed: the findings say why.'
  one: '1 repair failed: the findings say why.'
  zh: '{n} 项修复失败，原因见差异明细。'
report.step_automatic:
  en: '{n} findings can be repaired automatically: `reconciler reconcile --deep --repair`'
  one: '1 finding can be repaired automatically: `reconciler reconcile --deep --repair`'
  zh: '{n} 条差异可以自动修复：`reconciler reconcile --deep --repair`'
report.step_pending:
  en: 'Waiting for approval: {n} repairs: `reconciler task list`'
  one: 'Waiting for approval: 1 repair: `reconciler task list`'
  zh: '{n} 项修复等待批准：`reconciler task list`'
report.step_check:
  en: '{title} (`{check}`, {count}): {advice}'
  zh: '{title}（`{check}`，{count} 条）：{advice}'
report.step_repaired:
  en: '{n} findings repaired: the values before and after are below and in the audit trail.'
  one: '1 finding repaired: the values before and after are below and in the audit trail.'
  zh: 已修复 {n} 条差异：修复前后的值见下文和审计记录。
report.check:
  en: Check
  zh: 检查项
report.severity:
  en: Severity
  zh: 级别
report.stand:
  en: Unresolved
  zh: 未解决
report.standing:
  en: '{n} unresolved'
  zh: '{n} 条未解决'
report.repaired_title:
  en: Repaired
  zh: 已修复
report.were_repaired:
  en: '{n} repaired'
  zh: '{n} 条已修复'
report.scope:
  en: Bucket
  zh: 库存桶
report.subject:
  en: Subject
  zh: 对象
report.finding:
  en: Finding
  zh: 差异
report.rounds:
  en: Times seen
  zh: 发现次数
report.repair:
  en: Repair
  zh: 修复
report.verdict:
  en: Verdict
  zh: 结论
report.why:
  en: Why
  zh: 原因
report.accepted_by:
  en: Accepted by
  zh: 操作人
report.advice:
  en: 'What to do:'
  zh: 处理办法：
report.evidence:
  en: Evidence
  zh: 证据
report.changed:
  en: 'Changed by the repair:'
  zh: 修复所作的改动：
report.rest:
  en: '… and {n} more: `--output json` lists those that were stored.'
  zh: ……另有 {n} 条，已保存的部分见 `--output json`。
report.skip:
  en: Skip to the findings
  zh: 跳到差异
report.footer:
  en: 'Schema {schema}. The same report as data: `reconciler report export {run} --output json --file report.json`'
  zh: 格式版本 {schema}。导出同一报告的数据：`reconciler report export {run} --output json --file report.json`
report.chart_findings:
  en: Findings by check
  zh: 各检查项的差异
report.chart_findings_note:
  en: Red is critical, amber an error; blue is only reported.
  zh: 红色为严重，黄色为错误，蓝色仅作提示。
report.chart_stock:
  en: Stock of each bucket
  zh: 各库存桶的库存
report.chart_stock_note:
  en: Reserved should equal orders plus undecided reservations.
  zh: 已占库存应等于订单数加上待判定的预占数。
report.chart_deviation:
  en: Deviation
  zh: 偏差
report.chart_deviation_note:
  en: Positive values are leaked units; negative values are lost reservations.
  zh: 大于零表示有库存被无主占用，小于零表示有预占丢失。
report.chart_first:
  en: The {shown} buckets that most need attention; the table has {all}.
  zh: 仅显示最需要关注的 {shown} 个库存桶，表中共 {all} 个。
report.available:
  en: available
  zh: 可用
report.reserved:
  en: reserved
  zh: 已占
report.active:
  en: active orders
  zh: 有效订单
report.no_scopes:
  en: 'No buckets were reconciled: none is within retention.'
  zh: 保留期内没有库存桶，未作比对。
report.presumed_archived:
  en: 'Not examined: {n} reserved units of closed buckets have no order. That is normal if you have archived their orders. `reconciler reconcile --deep` tells whether any is lost.'
  one: 'Not examined: 1 reserved unit of a closed bucket has no order. That is normal if you have archived its order. `reconciler reconcile --deep` tells whether it is lost.'
  zh: 未核查：已关闭的库存桶中有 {n} 件已预占的库存没有订单。如果订单已归档，这是正常的。`reconciler reconcile --deep` 可以查明是否有订单丢失。
report.resting:
  en: >-
    {n} buckets of ended sales are unchanged and were consistent within the last hour. `reconciler reconcile` compares them
    now.
  one: 1 bucket of an ended sale is unchanged and was consistent within the last hour. `reconciler reconcile` compares it now.
  zh: 已结束秒杀的 {n} 个库存桶没有变化，且最近一小时内比对一致。如需立即比对，请执行 `reconciler reconcile`。
report.unread:
  en: no bucket could be read
  zh: 所有库存桶都无法读取
unregistered.ours:
  en: >-
    Sale {sale} belongs to this database and is not registered, so it is not being recovered or reconciled. Register it:
    `reconciler scope import {flags}`.
  zh: 秒杀 {sale} 属于本库但尚未登记，无人处理其预占，也未作比对。请登记：`reconciler scope import {flags}`。
unregistered.activity:
  en: >-
    {n} sales of activity {activity} belong to this database and are not registered, so they are not being recovered or
    reconciled. Register them: `reconciler scope import --activity {activity}`.
  zh: 活动 {activity} 有 {n} 场秒杀属于本库但尚未登记，无人处理其预占，也未作比对。请登记：`reconciler scope import --activity {activity}`。
unregistered.no_order:
  en: 'Note: sale {sale} is in Redis, is not registered and has no order here. If it is yours: `reconciler scope import {flags}`.'
  zh: 提示：Redis 中的秒杀 {sale} 未登记，本库也没有它的订单。如果是自己的秒杀：`reconciler scope import {flags}`。
unregistered.other_postgres:
  en: 'Note: sale {sale} is in Redis and is ignored, because another PostgreSQL is authoritative for it.'
  zh: 提示：Redis 中的秒杀 {sale} 以另一台 PostgreSQL 为准，不予处理。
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
unregistered.more:
  en: '{n} more sales in Redis are not registered. `reconciler scope import --all` registers yours and lists the others.'
  one: 1 more sale in Redis is not registered. `reconciler scope import --all` registers yours and lists the others.
  zh: Redis 中另有 {n} 个秒杀未登记。`reconciler scope import --all` 会登记自己的秒杀并列出其余秒杀。
unregistered.unsearched:
  en: 'Note: unregistered sales without recent orders may have been missed: {why}'
  zh: 提示：近期没有订单的未登记秒杀可能被遗漏：{why}
waiting.overdue:
  en: '{n} reservations are overdue: they hold units, and their buyers have no answer. The daemon decides them, in `mode: act`:'
  one: '1 reservation is overdue: it holds a unit, and its buyer has no answer. The daemon decides it, in `mode: act`:'
  zh: '{n} 条预占已超时：仍占用库存，用户也没有得到结果。守护进程在 `mode: act` 下会处理：'
waiting.group:
  en: '{n} for up to {longest}: {why}. Next: {next}.'
  zh: '{n} 条，最久 {longest}：{why}。下一步：{next}。'
waiting.unread:
  en: 'More reservations may be overdue: {why}'
  zh: 可能还有其他超时的预占：{why}
waiting.summary:
  en: '{n} reservations are overdue'
  one: 1 reservation is overdue
  zh: '{n} 条预占已超时'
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
    repaired. See "Coming from a plain counter", docs/adopt/plain-counter.md
  zh: >-
    Redis 的数据库 {db} 中没有键 {key}。如果秒杀在别处，请设置 RECONCILER_REDIS_KEY_PREFIX 或 RECONCILER_REDIS_DB。
    也可能是网关没有遵守数据约定：用普通键计数的库存无法检查或修复。参见 `Coming from a plain counter`（docs/adopt/plain-counter.md）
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
  en: These are the settings that a shop must decide. `reconciler config show` lists all others.
  zh: 以下是商城必须自行决定的配置。其余配置可用 `reconciler config show` 查看。
adopt.config_mode:
  en: In observe mode the daemon only reports. Change it to act once you agree with `reconciler status`.
  zh: 在 observe 模式下，守护进程只报告不修改。认可 `reconciler status` 的判断后，请改为 act。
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
  en: >-
    Installed. Copy {file} to /etc/reconciler/config.yaml, and run `systemctl enable --now reconciler`.
    In `mode: observe` the daemon only reports; set `mode: act` once you agree with `reconciler status`.
    Then set up the console login and a notification channel in that file (docs/adopt/adopting.md).
  zh: '安装完成。请把 {file} 复制到 /etc/reconciler/config.yaml，并执行 `systemctl enable --now reconciler`。守护进程在 `mode: observe` 下只报告不修改；认可 `reconciler status` 的判断后，再设置 `mode: act`。最后在该文件中配置控制台登录和通知渠道（docs/adopt/adopting.md）。'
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
  en: There is no sale yet, so nothing was reconciled. `reconciler scope create` opens one.
  zh: 目前还没有秒杀，因此未作对账。可用 `reconciler scope create` 创建。
adopt.config_discover:
  en: matters only if a sale is ever created without `reconciler scope create`
  zh: 仅在有秒杀不是由 `reconciler scope create` 创建时才起作用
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
adopt.stock_ignores_free:
  en: stock.sql shows free beside total and sold, so free is ignored. If regular orders or shipping change this row, select only free, and plan again.
  zh: stock.sql 同时提供了 free、total 和 sold，因此 free 会被忽略。如果普通订单或发货也会改动这一行，请只查询 free，并重新生成方案。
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
adopt.mark_consumer_zone:
  en: >-
    The order table stores {columns} without a time zone. If the consumer's zone is not that of your own sessions, its orders are hours off.
    Add that zone to the URL below, such as timezone=Asia/Shanghai or timezone=UTC. JDBC uses the JVM's.
  zh: 订单表的 {columns} 不带时区。如果消费者的时区与你自己的会话不同，订单时间会相差数小时。请把该时区加到下面的 URL 中，如 timezone=Asia/Shanghai 或 timezone=UTC。JDBC 使用 JVM 的时区。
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
report.omitted:
  en: The report omits {n} more findings.
  one: The report omits 1 more finding.
  zh: 另有 {n} 条差异未收入报告。
report.meaning:
  en: '{check}: {means}'
  zh: '{check}：{means}'
report.not_made_count:
  en: '{n} checks were skipped: they need an installation, or had nothing to compare. `--output json` lists them.'
  zh: 有 {n} 项检查未执行：它们需要先完成接入，或没有可比对的内容。`--output json` 会逐项列出。
report.more:
  en: 'and {n} more: see --output json'
  zh: 另有 {n} 条：参见 `--output json`
report.tasks:
  en: The `task` commands need open tasks. The daemon opens them, and so does `--repair`.
  zh: '`task` 命令需要已有任务。任务由守护进程或 `--repair` 生成。'
report.summary:
  en: '{verdict}: {scopes}, {findings}, {incomplete} incomplete ({took})'
  zh: '{verdict}：{scopes}，{findings}，{incomplete} 处未读全（耗时 {took}）'
report.scopes:
  en: '{n} scopes'
  one: 1 scope
  zh: '{n} 个库存桶'
report.findings:
  en: '{n} findings'
  one: 1 finding
  zh: '{n} 条差异'
report.repaired:
  en: '{findings}, {n} repaired'
  zh: '{findings}，已修复 {n} 条'
report.in_motion:
  en: '{verdict}, changing'
  zh: '{verdict}（变动中）'
