# Every alert of deploy/prometheus/alerts.yaml, with the fields of kinds.yaml. In the runbooks, the name of an alert
# or of a kind in backticks becomes a link. After a change, run `go generate ./internal/texts`.

SeckillReconcilerDown:
  title:
    en: No reconciler is running
    zh: 对账服务未运行
  means:
    en: Sales continue, but stuck reservations are not sent, confirmed or released. No data is lost.
    zh: 秒杀照常，但卡住的预占无人补发、确认或释放。数据不会丢。
  steps:
    - en: Check `systemctl status reconciler` and `journalctl -u reconciler -n 100`.
      zh: 查看 `systemctl status reconciler` 和 `journalctl -u reconciler -n 100`。
    - en: If the daemon is running, check that Prometheus scrapes `admin.listen`. Otherwise start it; running a second instance is safe.
      zh: 进程还在，就检查 Prometheus 抓取的地址是否为 `admin.listen`；不在就启动它，多起一个实例也无妨。
    - en: If it exits with status 3, run `reconciler doctor`. For status 1, run `reconciler config check`.
      zh: 退出码为 3 时执行 `reconciler doctor`，为 1 时执行 `reconciler config check`。
    - en: >-
        If you removed this installation, or changed its labels and addresses at the same time, silence the alert for exactly the labels
        that it shows. The alert resolves after a day.
      zh: 如果已下线该部署，或同时更改了它的标签和地址，请按这组标签精确静默该告警，一天后它会自动结束。
  wait:
    en: Safe to wait between sales. During a sale, escalate after ten minutes.
    zh: 没有秒杀时可以等。秒杀期间十分钟未恢复请升级处理。

SeckillNobodyWorks:
  title:
    en: Every reconciler is on standby
    zh: 所有实例都处于待命状态
  means:
    en: There is no leader because no instance holds the lease. Sales continue, but stuck reservations are not recovered.
    zh: 没有实例持有租约，卡住的预占无人处理。秒杀照常。
  steps:
    - en: 'Check PostgreSQL and the lease: `reconciler status`.'
      zh: 检查 PostgreSQL 和租约：`reconciler status`。
    - en: >-
        A standby takes over from a dead leader after `lease.ttl`. If it logs that it does not have permission,
        terminate the backend named in the log with `pg_terminate_backend`.
      zh: 持有者失联超过 `lease.ttl` 后，备用实例会接管。如果日志提示无权接管，用 `pg_terminate_backend` 结束日志中指出的连接。
    - en: If the log reports a transaction-mode pooler, point `postgres.url` directly at the server.
      zh: 如果日志提示连到了事务模式的连接池，把 `postgres.url` 改为直连地址。
  wait:
    en: Escalate if there is still no leader ten minutes after PostgreSQL recovers.
    zh: PostgreSQL 恢复十分钟后仍无实例工作，请升级处理。

SeckillLeaseLost:
  title:
    en: A reconciler lost its lease
    zh: 实例丢失租约
  means:
    en: The connection to PostgreSQL was lost. Repairs were interrupted and resume automatically; none is applied twice.
    zh: 与 PostgreSQL 的连接中断过。修复会自动恢复，不会重复执行。
  steps:
    - en: Check whether PostgreSQL restarted or failed over.
      zh: 确认 PostgreSQL 是否重启或切换过。
    - en: >-
        If it recurs, check for a suspended host, or a firewall or pooler that closes idle connections. Raise
        `lease.ttl` only as a last resort.
      zh: 反复出现时，排查是否有防火墙或连接池断开空闲连接，或主机被挂起。实在不行再调大 `lease.ttl`。
  wait:
    en: A single occurrence is harmless. Escalate if it keeps happening for half an hour.
    zh: 偶发一次无需处理。持续半小时请升级处理。

SeckillJobNotSucceeding:
  title:
    en: A job keeps failing
    zh: 作业持续未成功
  means:
    en: A job is failing, stuck or paused, which delays the buyers or units that depend on it.
    zh: 某个作业失败、卡住或被暂停，相关的用户和库存都在等待。
  steps:
    - en: 'Check the job''s error, or who paused it: `reconciler job list`.'
      zh: 查看报错或暂停人：`reconciler job list`。
    - en: If it is paused, check with that operator before you run `reconciler job resume NAME`.
      zh: 如果是被暂停的，先与暂停人确认，再执行 `reconciler job resume NAME`。
    - en: >-
        If the error points to a service, see `SeckillDependencyDown`. After a panic, save the log, restart the daemon
        and report the bug.
      zh: 报错指向依赖服务时，参见 `SeckillDependencyDown`。出现 `panic` 则保留日志、重启守护进程并反馈问题。
  wait:
    en: During a sale, escalate if `scanner`, `fencer` or `compensator` fails for 15 minutes.
    zh: 秒杀期间 `scanner`、`fencer` 或 `compensator` 连续失败 15 分钟，请升级处理。

SeckillScopesSkipped:
  title:
    en: Jobs are skipping corrupt buckets
    zh: 作业跳过了数据损坏的库存桶
  means:
    en: Reservations and transfers in these buckets are blocked until an operator intervenes. Other buckets are not affected.
    zh: 这些桶里的预占和调拨需要人工介入，其他桶不受影响。
  steps:
    - en: 'Find the buckets: `reconciler status`. The daemon''s log gives the reason for each.'
      zh: 用 `reconciler status` 找出这些桶，具体原因见守护进程日志。
    - en: Follow the steps in their tasks, usually `config_missing` or `transfer_conflict`.
      zh: 按对应任务处理，通常是 `config_missing` 或 `transfer_conflict`。
    - en: '`WRONGTYPE` or `WRONGDATA` means that another program wrote to a key. Stop it and restore the key.'
      zh: '`WRONGTYPE` 或 `WRONGDATA` 说明有其他程序写了这些键，请停掉它并还原数据。'
  wait:
    en: Do not wait if one of the buckets is on sale.
    zh: 涉及在售的桶时不能等。

SeckillJobHalted:
  title:
    en: Releases are halted
    zh: 释放已熔断
  means:
    en: Sales and orders continue, but the units of expired reservations are not released.
    zh: 抢购和出单照常，但过期预占的库存不再回补。
  steps:
    - en: 'Find the reason for the halt: `reconciler status`.'
      zh: 查看熔断原因：`reconciler status`。
    - en: Follow the runbook for `release_storm`, `control_failed`, `postgres_changed` or `fence_not_ready`.
      zh: 按 `release_storm`、`control_failed`、`postgres_changed` 或 `fence_not_ready` 的步骤处理。
  wait:
    en: Staying halted is safe. If you cannot explain the halt, leave it in place and contact the order team.
    zh: 保持熔断是安全的。查不清原因就不要解除，请联系订单团队。

SeckillReturnsHalted:
  title:
    en: Reselling is halted
    zh: 库存退回已熔断
  means:
    en: Cancellations have exceeded `returns.max_return`, or the shop's sold counter has not fallen with them. Sales and releases continue, but the cancelled orders' units stay off sale.
    zh: 取消的订单数超过了 `returns.max_return`，或商城的已售计数没有随之下降。抢购和释放照常，但这些订单的库存暂不退回。
  steps:
    - en: 'List the halted buckets: `reconciler task list --kind return_storm`.'
      zh: 查看哪些桶已熔断：`reconciler task list --kind return_storm`。
    - en: Follow the runbook for `return_storm`.
      zh: 按 `return_storm` 的步骤处理。
  wait:
    en: Staying halted is safe. Decide before the sale ends, or those units will go unsold.
    zh: 保持熔断是安全的。请在秒杀结束前处理，否则这些库存无法在本场售出。

SeckillDependencyDown:
  title:
    en: Redis, PostgreSQL or RocketMQ is unreachable
    zh: Redis、PostgreSQL 或 RocketMQ 不可用
  means:
    en: >-
      If the shop cannot reach that service either, purchases fail or orders are not created. The daemon releases nothing while
      evidence is missing.
    zh: 如果商城也连不上，用户将无法抢购或无法出单。证据不全时守护进程不会释放库存。
  steps:
    - en: 'Find out which server is failing and why: `reconciler doctor`.'
      zh: 查看是哪台服务器、什么原因：`reconciler doctor`。
    - en: Restore the service. The daemon resumes without a restart.
      zh: 恢复该服务即可，守护进程无需重启。
  wait:
    en: During a sale, contact the service's owner immediately.
    zh: 秒杀期间请立即联系该服务的负责人。

SeckillBrokerDown:
  title:
    en: A broker is down
    zh: Broker 宕机
  means:
    en: Orders are delayed for buyers whose messages may be on this broker. Their units stay reserved.
    zh: 消息可能在该 Broker 上的用户暂时出不了单，库存保持占用。
  steps:
    - en: Identify the broker with `reconciler doctor`. Check its process and disk, then start it.
      zh: 用 `reconciler doctor` 找到它，检查进程和磁盘后重新启动。
    - en: >-
        Only if its data is permanently lost and the order team agrees, run `reconciler broker forget NAME`. Its
        messages are then treated as lost.
      zh: 仅当数据确已无法找回且订单团队同意时，才执行 `reconciler broker forget NAME`，其上的消息将按丢失处理。
  wait:
    en: No money is at risk, but those buyers are kept waiting.
    zh: 没有资损风险，但这些用户会一直等。

SeckillConsumerGroupUnknown:
  title:
    en: The consumer group was not found in RocketMQ
    zh: RocketMQ 中查不到消费组
  means:
    en: >-
      Either no consumer has ever run, so buyers get no orders, or the group name is wrong, so expired reservations are
      not released.
    zh: 要么消费者从未启动，用户出不了单；要么组名配错，过期预占无法释放。
  steps:
    - en: Compare `rocketmq.consumer_group` with the consumer's own setting.
      zh: 核对 `rocketmq.consumer_group` 与消费者实际使用的组名。
    - en: Correct it or start the consumer, then run `reconciler doctor`. If the consumer is running, its log says why it has not joined.
      zh: 修正配置或启动消费者，再执行 `reconciler doctor`。如果消费者已在运行，请从其日志查看未加入消费组的原因。
  wait:
    en: Fix it before a sale starts.
    zh: 须在秒杀开始前解决。

SeckillEvidenceFailing:
  title:
    en: Most order or message lookups are failing
    zh: 订单或消息查询大量失败
  means:
    en: The daemon cannot determine the outcome of expired reservations. Their buyers keep waiting and their units stay reserved.
    zh: 守护进程无法判断过期预占的结果，用户和库存都在等待。
  steps:
    - en: Find the cause in `reconciler status`, or in the `cause` label of `seckill_evidence_failures_total`.
      zh: 从 `reconciler status` 或 `seckill_evidence_failures_total` 的 `cause` 标签查看原因。
    - en: Follow the `evidence_stuck` runbook for that cause. If the cause is `error`, check the daemon's log.
      zh: 按 `evidence_stuck` 中对应原因的步骤处理。原因为 `error` 时请查看守护进程日志。
  wait:
    en: Nothing is oversold. Escalate after an hour.
    zh: 不会超卖。持续一小时请升级处理。

SeckillSalePaused:
  title:
    en: A sale is still paused
    zh: 秒杀仍处于暂停状态
  means:
    en: An operator paused a running sale more than 15 minutes ago. This is a reminder, not a fault.
    zh: 操作员在 15 分钟前暂停了进行中的秒杀。这只是提醒，不是故障。
  steps:
    - en: Run `reconciler status` to see who paused the sale, why, and how to resume it.
      zh: 执行 `reconciler status`，查看暂停人、原因和恢复方法。
  wait:
    en: Nobody can buy the paused SKUs until they are resumed.
    zh: 恢复之前，用户无法购买已暂停的 SKU。
SeckillHarm:
  title:
    en: A problem in a sale is affecting customers
    zh: 秒杀正在造成损失
  means:
    en: >-
      The status summary reports one of these conditions: a sale is not selling (`Stopped`), buyers are stuck
      (`BuyersStuck`), available units are off sale (`UnitsUnsold`), or orders have no stock to cover them
      (`OrdersWithoutStock`).
    zh: 状态摘要中有条件成立：秒杀无法下单（`Stopped`）、用户卡住（`BuyersStuck`）、剩余库存卖不出去（`UnitsUnsold`），或订单没有对应库存（`OrdersWithoutStock`）。
  steps:
    - en: Run `reconciler status`. The summary at the top shows the sale, the cause and the next step.
      zh: 执行 `reconciler status`。开头几行会说明是哪场秒杀、原因和下一步。
  wait:
    en: Customers are affected until the cause is fixed.
    zh: 不处理，损失就会一直持续。

SeckillBuyersUnserved:
  title:
    en: A consumer group is serving nobody
    zh: 消费组没有在处理任何用户
  means:
    en: >-
      Buyers have waited 15 seconds for a consumer group that has no member. Or their messages are undelivered or being
      retried, and the group has answered nobody for 30 seconds.
    zh: 消费组没有在线的消费者，用户已等待 15 秒；或者用户的消息尚未投递或正在重试，而该消费组已有 30 秒没有处理任何用户。
  steps:
    - en: Run `reconciler status`. The summary at the top shows how many buyers are waiting, why, and what to do.
      zh: 执行 `reconciler status`。开头几行会说明有多少人在等、原因和处理办法。
    - en: If no order consumer is online, start one, or read the log of a running one to see why it has left its group. The messages are safe.
      zh: 没有在线消费者时，启动订单消费者，或从运行中消费者的日志查看它退出消费组的原因。消息不会丢。
    - en: Otherwise run `reconciler doctor`. If it names a wait in PostgreSQL, resolve that. If not, read the consumer's log.
      zh: 否则执行 `reconciler doctor`。如果它指出 PostgreSQL 中存在等待，请解决该等待；如果没有，请查看消费者的日志。
  wait:
    en: No money is at risk, but until this is fixed, nobody gets an order.
    zh: 没有资损风险，但在修复之前没有人能成单。

SeckillBuyersWaiting:
  title:
    en: Buyers are waiting for their order
    zh: 用户在等待出单
  means:
    en: >-
      Queued buyers have waited more than two minutes without an order or a rejection. A backlog that will drain before
      their reservations expire does not trigger this alert.
    zh: 用户已被告知排队中，但两分多钟后仍然既没有订单，也没有被拒绝。能在预占过期前消化完的积压不算在内。
  steps:
    - en: Run `reconciler status`. The summary at the top shows how many buyers are waiting, why, and what to do.
      zh: 执行 `reconciler status`。开头几行会说明有多少人在等、原因和处理办法。
    - en: Run `reconciler doctor`. If it names a wait in PostgreSQL, resolve that and leave the consumers running.
      zh: 执行 `reconciler doctor`。如果它指出 PostgreSQL 中存在等待，请解决该等待，不要重启或增加消费者。
    - en: If no order consumer is online, start one, or read the log of a running one to see why it has left its group. If the consumers are lagging, add more. The messages are safe.
      zh: 没有在线消费者时，启动订单消费者，或从运行中消费者的日志查看它退出消费组的原因；消费积压时，增加消费者。消息不会丢。
    - en: >-
        If the consumer repeatedly logs an SQLSTATE such as `23505`, `SK001` or `SK101`, fix your order function or, without `seckill.place_order`, follow the consumer's rule
        (`docs/reference/consumer.md`). An orderly consumer otherwise retries forever and blocks its queue.
      zh: 如果消费者日志反复出现 `23505`、`SK001`、`SK101` 等 SQLSTATE，请修复下单函数；未使用 `seckill.place_order` 时请遵守消费者规则（见 `docs/reference/consumer.md`），否则顺序消费者会无限重试并阻塞队列。
  wait:
    en: No money is at risk, but until this is fixed, buyers keep waiting and their units stay off sale.
    zh: 没有资损风险，但故障持续多久，用户就要等多久，库存也一直被占用。

SeckillSendPendingOld:
  title:
    en: Order messages are not being sent
    zh: 下单消息积压未发
  means:
    en: Buyers have a unit reserved and are waiting for their order.
    zh: 用户已抢到库存，正在等待出单。
  steps:
    - en: Run `reconciler status`. The daemon sends no messages in `observe` mode.
      zh: 执行 `reconciler status`。`observe` 模式下守护进程不会发送消息。
    - en: If a `send_blocked` or `send_refused` task is open, follow its steps.
      zh: 如有 `send_blocked` 或 `send_refused` 任务，按其步骤处理。
    - en: If the backlog is draining too slowly, raise `rocketmq.send_rate` and `scanner.batch`.
      zh: 如果只是消化得慢，调大 `rocketmq.send_rate` 和 `scanner.batch`。
  wait:
    en: Escalate if the backlog grows for ten minutes while RocketMQ is up.
    zh: RocketMQ 正常而积压持续增长十分钟，请升级处理。

SeckillReservationsOverdue:
  title:
    en: Expired reservations are piling up
    zh: 过期预占积压
  means:
    en: The units of these reservations are released late, so the sale may appear sold out too early.
    zh: 库存回补变慢，秒杀可能提前显示售罄。
  steps:
    - en: 'Find out what is blocking them: `reconciler status`. If lookups are failing, see `SeckillEvidenceFailing`.'
      zh: 查看卡点：`reconciler status`。如果是查询失败，参见 `SeckillEvidenceFailing`。
    - en: If `status` says that the daemon is throttling its Redis usage, give Redis more CPU time, or wait until buyer traffic falls.
      zh: 如果 `status` 显示守护进程只占用 Redis 的一部分时间，请给 Redis 更多 CPU，或等待用户流量回落。
    - en: Otherwise, if there are simply too many, raise `fencer.batch` and `fencer.pass_items`.
      zh: 否则，如果只是量大，调大 `fencer.batch` 和 `fencer.pass_items`。
  wait:
    en: Nothing is oversold. Escalate if the backlog grows for an hour.
    zh: 不会超卖。持续增长一小时请升级处理。

SeckillScopesUnreadable:
  title:
    en: Some buckets cannot be read
    zh: 部分库存桶无法读取
  means:
    en: These buckets may not be selling. They are excluded from the backlog metrics and alerts.
    zh: 这些桶可能已无法下单，积压指标及相关告警也统计不到它们。
  steps:
    - en: Find the buckets with `reconciler status` and the server with `reconciler doctor`.
      zh: 用 `reconciler status` 查是哪些桶，用 `reconciler doctor` 查是哪台服务器。
    - en: >-
        If a server is down, see `SeckillRedisNodeDown`. Otherwise check the daemon's permissions against
        `deploy/redis/users.acl`, and look for a corrupt key.
      zh: 服务器宕机时参见 `SeckillRedisNodeDown`。否则对照 `deploy/redis/users.acl` 检查权限，并排查键是否损坏。
  wait:
    en: Do not wait if one of the buckets is on sale.
    zh: 涉及在售的桶时不能等。

SeckillLostMessages:
  title:
    en: Many messages are lost or produce no order
    zh: 大量消息丢失或消费后未成单
  means:
    en: >-
      Buyers are losing units that they had reserved. A misconfigured topic, group or tag causes the same symptom.
      `fencer.max_release` limits the impact.
    zh: 抢购成功的用户正在丢单。Topic、消费组或 Tag 配错也会有同样的现象。`fencer.max_release` 会限制影响范围。
  steps:
    - en: 'Check the topic, group and subscription: `reconciler doctor`.'
      zh: 检查 Topic、消费组和订阅关系：`reconciler doctor`。
    - en: If the consumer acknowledges messages on errors, stop it and fix it.
      zh: 如果消费者出错时仍确认消息，请先停掉再修复。
    - en: 'To stop all releases while you investigate: `reconciler mode observe --reason "why"`.'
      zh: 排查期间可停止一切释放：`reconciler mode observe --reason "理由"`。
  wait:
    en: 'Do not wait: a release cannot be undone.'
    zh: 不能等，释放不可撤销。

SeckillTasksWaiting:
  title:
    en: A task has been open for over an hour
    zh: 任务超过一小时无人处理
  means:
    en: The daemon found a problem that needs an operator's decision. The impact depends on the kind of task.
    zh: 有事项需要人工决定，影响大小取决于任务类型。
  steps:
    - en: 'Find the most urgent task: `reconciler status`.'
      zh: 查看最紧急的一项：`reconciler status`。
    - en: Follow the steps in `reconciler task show ID`.
      zh: 按 `reconciler task show ID` 给出的步骤处理。
  wait:
    en: Each task says whether it can wait.
    zh: 能否暂缓，以各任务的说明为准。

SeckillTransferStuck:
  title:
    en: A transfer has been pending for over an hour
    zh: 调拨超过一小时未完成
  means:
    en: Units are in transit between two buckets, so neither can sell them, or a Redis failover has left them in both.
    zh: 库存停在两个桶之间，两边都卖不了；或者 Redis 主从切换使两个桶里都有这部分库存。
  steps:
    - en: >-
        Find the transfer with `reconciler transfer list`. It completes automatically once you remove the hold on its
        buckets or restore their server.
      zh: 用 `reconciler transfer list` 找到它。恢复相关桶的自动修复或其服务器后，调拨会自动完成。
    - en: If a `config_missing` or `transfer_conflict` task is open, follow its steps.
      zh: 如有 `config_missing` 或 `transfer_conflict` 任务，按其步骤处理。
    - en: 'If no units have moved yet, you can cancel the transfer: `reconciler transfer cancel TRANSFER --reason "why"`.'
      zh: 尚未调出的可以取消：`reconciler transfer cancel TRANSFER --reason "理由"`。
    - en: >-
        In a sold-out sale, a stock withdrawal or a transfer that a failover has partly undone waits until a unit is released. Resolve the sale's open tasks. Once the sale
        is over, close it to clear the alert: `reconciler sale close --activity ACTIVITY --sku SKU --version VERSION`.
      zh: 售罄后，减库存或被主从切换部分回退的调拨要等到有库存回补才能完成。请先处理该秒杀的未结任务；秒杀结束后将其关闭，告警即可解除：`reconciler sale close --activity ACTIVITY --sku SKU --version VERSION`。
  wait:
    en: Safe to wait unless one of those tasks is open.
    zh: 没有上述任务时可以等。

SeckillStockDeviation:
  title:
    en: Stock in Redis does not add up
    zh: Redis 库存账目不平
  means:
    en: The bucket is rejecting all purchases. Its stock was modified outside the Lua scripts.
    zh: 该桶拒绝所有下单。有脚本之外的操作改动了库存。
  steps:
    - en: Find the bucket with `reconciler status`, then follow the runbook for `invariant_broken`.
      zh: 用 `reconciler status` 找到该桶，按 `invariant_broken` 的步骤处理。
    - en: 'Find out who can write to these keys: `ACL LIST`.'
      zh: 排查谁有这些键的写权限：`ACL LIST`。
  wait:
    en: Do not wait. Notify the sale's owner.
    zh: 不能等，请通知秒杀负责人。

SeckillCountDrift:
  title:
    en: Reserved stock does not match reservations and orders
    zh: 已占库存存在偏差
  means:
    en: Units are reserved without a buyer, or sold units are back on sale. The usual cause is a Redis failover.
    zh: 有库存被白白占用，或已售库存又变成了可售。多由 Redis 主从切换引起。
  steps:
    - en: Find the buckets with `reconciler reconcile`, then follow the runbook for `count_drift`.
      zh: 用 `reconciler reconcile` 找到相关的桶，按 `count_drift` 的步骤处理。
  wait:
    en: Do not wait if a bucket on sale has a negative deviation.
    zh: 在售的桶出现负偏差时不能等。

SeckillScopeMissing:
  title:
    en: Redis has lost a sale's keys
    zh: Redis 丢失了秒杀的键
  means:
    en: Nobody can buy from the affected buckets.
    zh: 这些库存桶无法下单。
  steps:
    - en: Find the buckets with `reconciler status`, then follow the runbook for `config_missing`.
      zh: 用 `reconciler status` 找到它们，按 `config_missing` 的步骤处理。
  wait:
    en: Do not wait. Notify the sale's owner.
    zh: 不能等，请通知秒杀负责人。

SeckillReconcileDrift:
  title:
    en: Redis and PostgreSQL disagree
    zh: 对账发现差异
  means:
    en: Reconciliation found the same difference in two consecutive reads. Its finding says whether buyers or stock are affected.
    zh: 连续两轮读到同样的差异。是否影响用户或库存，请查看具体差异项。
  steps:
    - en: 'Review the findings and how to fix them: `reconciler report show latest`.'
      zh: 查看差异及处理步骤：`reconciler report show latest`。
    - en: 'Apply the safe repairs and open tasks for the rest: `reconciler reconcile --repair`.'
      zh: 自动修复能安全处理的部分，其余生成任务：`reconciler reconcile --repair`。
  wait:
    en: Do not wait if a finding is critical.
    zh: 有“严重”级别的差异时不能等。

SeckillReconcileIncomplete:
  title:
    en: Reconciliation could not read all data
    zh: 对账数据不完整
  means:
    en: Overselling could go undetected in the data that was not read.
    zh: 没读到的部分即使超卖也发现不了。
  steps:
    - en: 'Check what is missing: `reconciler report show latest`. Then run `reconciler doctor`.'
      zh: 查看缺了什么：`reconciler report show latest`，再执行 `reconciler doctor`。
    - en: If Redis has lost a bucket, follow the runbook for `config_missing`.
      zh: 如果 Redis 丢失了库存桶，按 `config_missing` 的步骤处理。
  wait:
    en: Escalate after two hours.
    zh: 持续两小时请升级处理。

SeckillReconcileStale:
  title:
    en: Reconciliation is overdue
    zh: 对账未按时完成
  means:
    en: Drift between Redis and PostgreSQL is not being detected or repaired.
    zh: Redis 与 PostgreSQL 之间的差异无人发现，也无人修复。
  steps:
    - en: 'Check whether the job is paused or failing: `reconciler job list` and `reconciler report list`.'
      zh: 查看作业是否被暂停或失败：`reconciler job list`、`reconciler report list`。
    - en: If the job is too slow, raise `reconcile.rate` or the job's time limit. In the meantime, run `reconciler reconcile` manually.
      zh: 如果是太慢，调大 `reconcile.rate` 或时限。期间可手动执行 `reconciler reconcile`。
  wait:
    en: Escalate if a manual run does not finish either.
    zh: 手动执行也跑不完，请升级处理。

SeckillReportsPilingUp:
  title:
    en: Old reports are not being deleted
    zh: 过期报告未清理
  means:
    en: The database or `reconcile.report_dir` is filling up. Buyers are not affected yet.
    zh: 数据库或 `reconcile.report_dir` 的占用持续增长，暂不影响用户。
  steps:
    - en: 'Preview what would be deleted: `reconciler purge --plan`. To keep reports, copy them or raise `reconcile.retention`.'
      zh: 预览待清理的内容：`reconciler purge --plan`。需要保留的报告请先备份，或调大 `reconcile.retention`。
    - en: Run `reconciler purge --yes`, and set `purge.schedule`.
      zh: 执行 `reconciler purge --yes`，并配置 `purge.schedule`。
  wait:
    en: Safe to wait while there is free disk space.
    zh: 磁盘空间充足就可以等。

SeckillBucketsUneven:
  title:
    en: One bucket is sold out while others have stock
    zh: 各桶余量不均
  means:
    en: Some buyers see "sold out" even though stock remains.
    zh: 明明还有库存，部分用户却看到“已售罄”。
  steps:
    - en: Review `reconciler rebalance --plan`, then run `reconciler rebalance --apply`.
      zh: 先用 `reconciler rebalance --plan` 预览，再执行 `reconciler rebalance --apply`。
  wait:
    en: Safe to wait. There is no need to page anyone.
    zh: 可以等，不必夜间处理。

SeckillRedisNodeDown:
  title:
    en: A Redis server is down
    zh: Redis 节点宕机
  means:
    en: If it is a master, its buckets cannot sell until a replica takes over.
    zh: 如果是主节点，从节点接管之前，其上的桶都无法下单。
  steps:
    - en: 'Check whether a replica has taken over: `reconciler doctor`.'
      zh: 确认是否已完成主从切换：`reconciler doctor`。
    - en: 'After a failover, bring the server back as a replica and check for lost writes: `reconciler reconcile`.'
      zh: 切换后把原节点作为从节点加回，并检查是否丢了写入：`reconciler reconcile`。
  wait:
    en: During a sale, escalate if a master has not failed over within two minutes.
    zh: 秒杀期间主节点两分钟内未被接管，请升级处理。

SeckillRedisClusterDown:
  title:
    en: The Redis cluster is down
    zh: Redis 集群不可用
  means:
    en: Some hash slots have no master. The buckets in those slots, or possibly all buckets, cannot sell.
    zh: 部分槽位没有主节点，相关的桶甚至所有桶都无法下单。
  steps:
    - en: 'Find the missing master: `redis-cli --cluster check HOST:PORT`.'
      zh: 找出缺失的主节点：`redis-cli --cluster check HOST:PORT`。
    - en: Start it, or run `CLUSTER FAILOVER FORCE` on its replica.
      zh: 启动它，或在其从节点上执行 `CLUSTER FAILOVER FORCE`。
  wait:
    en: Do not wait.
    zh: 不能等。

SeckillRedisEvicts:
  title:
    en: Redis has evicted keys
    zh: Redis 发生键淘汰
  means:
    en: Reservations or stock may have been silently lost.
    zh: 预占或库存可能已悄悄丢失。
  steps:
    - en: Run `CONFIG SET maxmemory-policy noeviction`, persist the setting in `redis.conf`, and raise `maxmemory`.
      zh: 执行 `CONFIG SET maxmemory-policy noeviction` 并写入 `redis.conf`，同时调大 `maxmemory`。
    - en: 'Repair the lost data: `reconciler reconcile --deep --repair`.'
      zh: 修复丢失的数据：`reconciler reconcile --deep --repair`。
    - en: The alert resolves once a deep reconciliation has completed and no keys have been evicted for 15 minutes.
      zh: 深度对账完成且 15 分钟内没有新的淘汰后，告警自动恢复。
  wait:
    en: Do not wait. Notify the sale's owner.
    zh: 不能等，请通知秒杀负责人。

SeckillRedisMemoryHigh:
  title:
    en: Redis memory usage is above 70%
    zh: Redis 内存使用率超过 70%
  means:
    en: If Redis runs out of memory, all purchases fail. Releases still work.
    zh: 内存写满后将无法下单，释放不受影响。
  steps:
    - en: 'Check what is using the memory: `reconciler doctor` and `INFO memory`.'
      zh: 查看内存用在哪里：`reconciler doctor`、`INFO memory`。
    - en: Raise `maxmemory` or add masters. Closing a version does not free memory; give future versions a shorter `--retention`.
      zh: 调大 `maxmemory` 或增加主节点。关闭版本不会释放内存，后续秒杀可缩短 `--retention`。
  wait:
    en: Safe to wait unless usage grows by more than 5% per hour.
    zh: 每小时增长不超过 5% 就可以等。

SeckillRedisMemoryFull:
  title:
    en: Redis memory is nearly full
    zh: Redis 内存即将写满
  means:
    en: All purchases will soon fail. This does not cause data loss.
    zh: 很快将无法下单，但不会因此丢数据。
  steps:
    - en: 'Raise the limit as far as the machine allows: `CONFIG SET maxmemory SIZE`.'
      zh: 在机器允许的范围内调大上限：`CONFIG SET maxmemory SIZE`。
    - en: Disable non-urgent sales at the gateways. Then see `SeckillRedisMemoryHigh`.
      zh: 在网关下线不紧急的秒杀，再参见 `SeckillRedisMemoryHigh`。
  wait:
    en: Do not wait. Escalate if usage exceeds 95%.
    zh: 不能等。超过 95% 请升级处理。

SeckillRedisReplicasMissing:
  title:
    en: A Redis master has no replica
    zh: Redis 主节点没有可用的从节点
  means:
    en: If `min-replicas-to-write` is set, nobody can buy. Otherwise, losing this server means losing its reservations.
    zh: 配置了 `min-replicas-to-write` 时无法下单；未配置时，该节点一旦损坏，预占就会丢失。
  steps:
    - en: Run `reconciler doctor` and read the replica's log.
      zh: 执行 `reconciler doctor`，并查看从节点日志。
    - en: Start the replica, or fix its network, disk or output buffer limit.
      zh: 启动从节点，或排查其网络、磁盘和输出缓冲区限制。
  wait:
    en: Escalate if writes are rejected for two minutes.
    zh: 写入被拒超过两分钟，请升级处理。

SeckillRedisReplicationLag:
  title:
    en: A Redis replica is lagging
    zh: Redis 主从延迟
  means:
    en: A failover now would lose the newest reservations.
    zh: 此时发生切换会丢失最新的预占。
  steps:
    - en: Find the replica with `reconciler doctor`, and check its CPU, disk and network.
      zh: 用 `reconciler doctor` 找到该从节点，检查其 CPU、磁盘和网络。
    - en: Let any running AOF rewrite finish, or move load off the replica's host.
      zh: 等待进行中的 AOF 重写结束，或迁走该机器上的其他负载。
  wait:
    en: Escalate if the lag grows for ten minutes.
    zh: 持续增长十分钟请升级处理。

SeckillRedisAofFailing:
  title:
    en: Redis cannot write its append-only file
    zh: Redis AOF 写入失败
  means:
    en: Redis is rejecting writes, so nobody can buy. A restart would lose any data not yet written to the file.
    zh: Redis 拒绝写入，用户无法下单。此时重启会丢失尚未落盘的数据。
  steps:
    - en: Do not restart Redis. Check its log and `df -h`.
      zh: 不要重启 Redis。先查看其日志和 `df -h`。
    - en: Free up disk space; Redis then recovers automatically. If the disk is faulty, fail over.
      zh: 清理出磁盘空间后 Redis 会自行恢复。磁盘损坏则切换到从节点。
  wait:
    en: Do not wait.
    zh: 不能等。

SeckillRedisClockSkew:
  title:
    en: A Redis server's clock is skewed
    zh: Redis 节点时钟偏差
  means:
    en: Sales start and end early or late. The daemon's decisions stay correct.
    zh: 秒杀的开始和结束时间会有偏差，守护进程的判定不受影响。
  steps:
    - en: Run `chronyc tracking` on the Redis and PostgreSQL machines.
      zh: 在 Redis 和 PostgreSQL 所在机器上执行 `chronyc tracking`。
    - en: Fix time synchronisation. During a sale, slew the clock instead of stepping it.
      zh: 修复时间同步。秒杀期间只做平滑校时，不要跳变。
  wait:
    en: Safe to wait unless the skew exceeds a minute when a sale starts.
    zh: 秒杀开始时偏差不超过一分钟就可以等。

SeckillRedisSlowCommands:
  title:
    en: Redis is running many slow commands
    zh: Redis 慢查询过多
  means:
    en: Each slow command blocks all purchases on that server while it runs.
    zh: 慢查询执行期间，该节点上的所有用户都要等待。
  steps:
    - en: 'Find their source: `SLOWLOG GET 20`.'
      zh: 查看来源：`SLOWLOG GET 20`。
    - en: Stop any client that runs `KEYS` or large reads. If the sale's own scripts are slow, the host is overloaded.
      zh: 停掉执行 `KEYS` 或大批量读取的程序。如果慢的是秒杀脚本本身，说明机器已过载。
  wait:
    en: Safe to wait unless `SeckillReserveSlow` is also firing.
    zh: 没有同时触发 `SeckillReserveSlow` 就可以等。

SeckillReserveSlow:
  title:
    en: Reservation latency is high
    zh: 预占耗时偏高
  means:
    en: The gateways report that some purchase requests are slow or timing out.
    zh: 网关指标显示部分用户等待过久或超时。
  steps:
    - en: >-
        Check `rate(seckill_redis_server_cpu_seconds_total[1m])`. If one server is near 1, give the hot SKU's next
        version more buckets.
      zh: 查看 `rate(seckill_redis_server_cpu_seconds_total[1m])`。某个节点接近 1 时，给热点 SKU 的下个版本多分几个桶。
    - en: If all servers are slow, check the network, the gateways' connection pools and `SeckillRedisSlowCommands`.
      zh: 如果普遍变慢，排查网络、网关连接池，并参见 `SeckillRedisSlowCommands`。
  wait:
    en: During a sale, escalate if latency exceeds 50 ms.
    zh: 秒杀期间超过 50 毫秒请升级处理。

SeckillGatewayTimeouts:
  title:
    en: Gateway calls to Redis are timing out
    zh: 网关调用 Redis 超时
  means:
    en: Calls exceeded `gateway.redis_timeout`, or the library's `Budget`. Each is retried once; if that fails too, the buyer gets `SYSTEM_BUSY`.
    zh: 调用超过了 `gateway.redis_timeout`（客户端库中为 `Budget`）。每次调用会重试一次，仍失败则用户收到 `SYSTEM_BUSY`。
  steps:
    - en: If `seckill_redis_timeout_total` rose on only some gateways, check their CPU limits and network, and that their timeout is not shorter than that of the others.
      zh: 如果只有部分网关的 `seckill_redis_timeout_total` 上升，检查这些网关的 CPU 限额和网络，并确认其超时时间不短于其他网关。
    - en: Otherwise run `reconciler doctor`, and look for a Redis failover or for `SeckillRedisSlowCommands`.
      zh: 否则执行 `reconciler doctor`，并确认是否发生了 Redis 主从切换或触发了 `SeckillRedisSlowCommands`。
    - en: If Redis was at full CPU, check that no gateway has a negative `QueueWait`, and spread the next sale's buckets over more nodes.
      zh: 如果 Redis 的 CPU 已跑满，确认没有网关把 `QueueWait` 设为负数，并把下一场活动的桶分散到更多节点。
  wait:
    en: Nothing is oversold. Escalate if it continues during a sale.
    zh: 不会超卖。秒杀期间持续出现请升级处理。

SeckillGatewayOutcomesUnknown:
  title:
    en: Gateways are losing replies from Redis
    zh: 网关收不到 Redis 的响应
  means:
    en: Calls were sent but not answered. Some buyers who saw `SYSTEM_BUSY` may hold a unit, and will get an order.
    zh: 请求已发出但没有响应。部分收到 `SYSTEM_BUSY` 的用户可能已预占库存，随后会生成订单。
  steps:
    - en: Run `reconciler status` to check that the daemon is sending the missing order messages.
      zh: 执行 `reconciler status`，确认守护进程正在补发下单消息。
    - en: If `SeckillGatewayTimeouts` is also firing, follow its runbook. Otherwise check the Redis and proxy logs for connection resets.
      zh: 如果同时触发了 `SeckillGatewayTimeouts`，按其步骤处理。否则在 Redis 及其代理的日志中排查连接重置。
    - en: Send a reminder to buyers with unpaid orders, since they may not know that their purchase succeeded.
      zh: 提醒未支付订单的用户，他们可能不知道自己已抢到。
  wait:
    en: No unit is lost. Remind the buyers before their payment deadline.
    zh: 库存不会丢。请在支付截止前提醒用户。

SeckillGatewayShedding:
  title:
    en: Gateways are shedding requests
    zh: 网关正在限流丢弃请求
  means:
    en: Buyers got `SYSTEM_BUSY` from a gateway's queue. Their requests were not sent and reserved nothing.
    zh: 用户在网关排队时收到 `SYSTEM_BUSY`。这些请求没有发出，也没有预占库存。
  steps:
    - en: Check the `reason` label of `seckill_requests_shed_total`. For `unreachable`, see `SeckillRedisNodeDown`.
      zh: 查看 `seckill_requests_shed_total` 的 `reason` 标签。`unreachable`：参见 `SeckillRedisNodeDown`。
    - en: For `queue_timeout`, set the gateways' `QueueWait` above the time that the stock takes to sell out, or spread the buckets over more Redis nodes.
      zh: '`queue_timeout`：把网关的 `QueueWait` 调到大于售罄所需的时间，或把桶分散到更多 Redis 节点。'
    - en: For `queue_full`, add gateways.
      zh: '`queue_full`：增加网关实例。'
  wait:
    en: Nothing is oversold. Fix it before the next sale.
    zh: 不会超卖。请在下一场活动前解决。

SeckillCatalogMismatch:
  title:
    en: A gateway's catalog differs from Redis
    zh: 网关的目录与 Redis 不一致
  means:
    en: The gateway lacks the version on sale, or has the wrong bucket count. Buyers are refused while units are left.
    zh: 网关缺少当前在售的版本，或桶数有误。库存尚有剩余，用户却被拒绝。
  steps:
    - en: Find the activity and SKU in the gateway's log, in the error of `Follow` or of a request. `reconciler sale list` shows their buckets.
      zh: 在网关日志中，从 `Follow` 或请求返回的错误里找到活动和 SKU。`reconciler sale list` 会列出它们的库存桶。
    - en: If the `kind` label is `version`, add that version to the catalog of every gateway, with its bucket count and a new secret.
      zh: '`kind` 标签为 `version`：把该版本加入每个网关的目录，写明桶数并使用新密钥。'
    - en: >-
        For `buckets`, list the next version with the right count, then run `reconciler sale roll`. Correct the running version only if it
        has no buyers yet, because a different bucket count moves buyers to other buckets, where they can reserve again.
      zh: '`buckets`：在目录中加入下一个版本并写对桶数，再执行 `reconciler sale roll`。只有尚无用户购买时才可直接修正当前版本：桶数一变，用户会落到别的桶，可以再次预占。'
    - en: If the error says that the sale `must be listed`, Redis has no bucket count for it. Use a listed catalog, or roll the sale.
      zh: 错误中含有 `must be listed`：Redis 中没有该秒杀的桶数。请改用列表式目录，或切换到新版本。
  wait:
    en: Nothing is oversold, but units stay unsold until you act.
    zh: 不会超卖，但在处理之前这些库存卖不出去。

SeckillSKUStopped:
  title:
    en: A gateway has stopped selling a SKU
    zh: 网关已停售某个 SKU
  means:
    en: Every buyer gets `SYSTEM_BUSY`. No unit is lost, and the gateway resumes automatically once the fault clears.
    zh: 所有用户都收到 `SYSTEM_BUSY`。库存不会丢，故障消除后网关自动恢复。
  steps:
    - en: Search the gateway's log for `SKU stopped` and check the `kind` field.
      zh: 在网关日志中搜索 `SKU stopped`，查看 `kind` 字段。
    - en: >-
        For `no_permission` or `script_failed`, load `deploy/redis/users.acl` on every server. Then run `reconciler
        reconcile --deep`.
      zh: '`no_permission` 或 `script_failed`：在每个节点重新加载 `deploy/redis/users.acl`，再执行 `reconciler reconcile --deep`。'
    - en: For `invariant`, see `SeckillStockDeviation`. For `out_of_memory`, see `SeckillRedisMemoryFull`.
      zh: '`invariant`：参见 `SeckillStockDeviation`。`out_of_memory`：参见 `SeckillRedisMemoryFull`。'
    - en: >-
        For `not_enough_replicas`, see `SeckillRedisReplicasMissing`. For `persistence`, see `SeckillRedisAofFailing`.
      zh: '`not_enough_replicas`：参见 `SeckillRedisReplicasMissing`。`persistence`：参见 `SeckillRedisAofFailing`。'
    - en: >-
        For `cross_slot`, fix the gateway's Redis client or proxy configuration. If `loading`, `busy` or `read_only`
        persists, see `SeckillRedisNodeDown`.
      zh: '`cross_slot`：修正网关的 Redis 客户端或代理配置。`loading`、`busy`、`read_only` 持续不退：参见 `SeckillRedisNodeDown`。'
  wait:
    en: 'Do not wait: nobody can buy.'
    zh: 不能等，用户无法下单。

SeckillBigKeys:
  title:
    en: A Redis key has grown large
    zh: 出现大 Key
  means:
    en: Deleting or migrating the key briefly blocks its server and all purchases on it.
    zh: 删除或迁移它会让所在节点短暂卡顿，影响该节点上的所有用户。
  steps:
    - en: 'Find the bucket: `reconciler doctor`.'
      zh: 定位库存桶：`reconciler doctor`。
    - en: >-
        If the key is a request shard, add a per-user rate limit at the gateway. If it is an index, find the cause of
        the backlog: `reconciler status`.
      zh: 如果是请求分片，在网关按用户限流；如果是索引，查看积压原因：`reconciler status`。
  wait:
    en: Fix it before that server is resharded or failed over.
    zh: 在该节点迁槽或切换之前处理即可。

SeckillRequestShardSkew:
  title:
    en: Requests are unevenly distributed across shards
    zh: 请求分片倾斜
  means:
    en: >-
      A gateway may be computing shards incorrectly, so duplicate requests go undetected. Each buyer is still limited to
      one unit.
    zh: 可能有网关算错了分片，导致重复请求识别不出来。每人限购一件仍然有效。
  steps:
    - en: Find the bucket with `reconciler doctor`, and check which gateway version was recently deployed.
      zh: 用 `reconciler doctor` 定位库存桶，并确认最近发布了哪个网关版本。
    - en: Change its shard function to `FNV-1a-32(request_id) mod 256`.
      zh: 把分片算法改正为 `FNV-1a-32(request_id) mod 256`。
  wait:
    en: Escalate if two gateway versions compute shards differently during a sale.
    zh: 秒杀期间两个网关版本算法不一致，请升级处理。

SeckillGatewayDown:
  title:
    en: An instance of the gateway service is down
    zh: 网关服务的一个实例已宕机
  means:
    en: >-
      Buyers who are routed to this instance get no reply. No unit is lost, and a daemon in act mode sends the messages that the instance
      left unsent.
    zh: 被路由到该实例的用户得不到响应。库存不会丢，act 模式的守护进程会补发它遗留的消息。
  steps:
    - en: Check `systemctl status reconciler-gateway` and `journalctl -u reconciler-gateway -n 100`, or the pod's log.
      zh: 查看 `systemctl status reconciler-gateway` 和 `journalctl -u reconciler-gateway -n 100`，或 Pod 的日志。
    - en: If it exits with status 1, correct the setting or free the port that the log names. Then start it.
      zh: 退出码为 1 时，按日志修正配置或释放被占用的端口，然后启动。
    - en: If it is running, check that Prometheus scrapes `gateway.metrics_listen`. If you removed the instance, remove its target too.
      zh: 进程还在，就检查 Prometheus 抓取的地址是否为 `gateway.metrics_listen`。如果已下线该实例，请一并删除抓取目标。
  wait:
    en: Safe to wait between sales, or while the other instances carry the load.
    zh: 没有秒杀时，或其他实例足以承载流量时，可以等。

SeckillSaleNotFound:
  title:
    en: A gateway cannot find a sale
    zh: 网关找不到某场秒杀
  means:
    en: Every buyer of that sale gets `SYSTEM_BUSY` from this gateway. No unit is lost.
    zh: 该秒杀的所有用户在这个网关上都收到 `SYSTEM_BUSY`。库存不会丢。
  steps:
    - en: Search the gateway's log for `cannot find`, which names the activity, the SKU and the cause. Then run `reconciler sale list`.
      zh: 在网关日志中搜索 `cannot find`，其中有活动、SKU 和原因。然后执行 `reconciler sale list`。
    - en: If the `reason` label is `missing` and the sale is on sale, give the gateway the daemon's `redis.addrs`, `redis.db` and `redis.key_prefix`, and restart it.
      zh: '`reason` 标签为 `missing` 且该秒杀在售：把网关的 `redis.addrs`、`redis.db` 和 `redis.key_prefix` 改成与守护进程一致，然后重启网关。'
    - en: If Redis has lost the sale, see `SeckillScopeMissing`.
      zh: Redis 丢失了该秒杀：参见 `SeckillScopeMissing`。
    - en: >-
        If the sale is over or never existed, buyers are following a stale link. Give the gateway a login on PostgreSQL's primary
        (`gateway.postgres_url`, or `Options.Orders` in Go) and run `reconciler migrate up`, so that it can refuse them.
      zh: 该秒杀已结束或从未存在：用户点的是过期链接。请为网关配置 PostgreSQL 主库的账号（`gateway.postgres_url`，Go 中为 `Options.Orders`）并执行 `reconciler migrate up`，网关才能明确拒绝他们。
    - en: For `unusable`, Redis lacks the sale's bucket count or current version, as after an import. Run `reconciler sale roll`, which writes both.
      zh: '`unusable`：Redis 中缺少该秒杀的桶数或当前版本，导入的秒杀就是如此。请执行 `reconciler sale roll`，它会写入这两项。'
  wait:
    en: 'Do not wait if the sale is running: its buyers cannot buy.'
    zh: 秒杀进行中不能等，用户无法下单。

SeckillGatewayBusy:
  title:
    en: The gateway service answers most buyers with SYSTEM_BUSY
    zh: 网关服务对多数用户返回 SYSTEM_BUSY
  means:
    en: These buyers keep retrying without an answer. No unit is lost, and the service resumes automatically once the fault clears.
    zh: 这些用户不断重试却得不到结果。库存不会丢，故障消除后服务自动恢复。
  steps:
    - en: Read the warnings in the service's log, and the `kind` label of `seckill_gateway_http_busy_total`.
      zh: 查看服务日志中的警告，以及 `seckill_gateway_http_busy_total` 的 `kind` 标签。
    - en: For `unreachable` or `scope_unknown`, check this instance's Redis address, login and network path. If Redis is down, see `SeckillRedisNodeDown`.
      zh: '`unreachable` 或 `scope_unknown`：检查该实例的 Redis 地址、账号和网络。Redis 宕机：参见 `SeckillRedisNodeDown`。'
    - en: For `overloaded`, see `SeckillGatewayShedding`. For `config_missing`, see `SeckillScopeMissing`. For other kinds, see `SeckillSKUStopped`.
      zh: '`overloaded`：参见 `SeckillGatewayShedding`。`config_missing`：参见 `SeckillScopeMissing`。其他类型：参见 `SeckillSKUStopped`。'
    - en: If the log names PostgreSQL, check that `gateway.postgres_url` reaches the primary.
      zh: 日志中提到 PostgreSQL：检查 `gateway.postgres_url` 能否连上主库。
  wait:
    en: 'Do not wait: most buyers cannot buy.'
    zh: 不能等，多数用户无法下单。

SeckillGatewayRejectsCalls:
  title:
    en: The gateway service rejects most calls
    zh: 网关服务拒绝了多数调用
  means:
    en: Your backend gets HTTP errors or closed connections, so its buyers cannot buy. These calls reserve nothing.
    zh: 你的后端收到 HTTP 错误或连接被关闭，用户因此无法下单。这些调用不会预占库存。
  steps:
    - en: Check the `status` label of `seckill_gateway_http_responses_total`.
      zh: 查看 `seckill_gateway_http_responses_total` 的 `status` 标签。
    - en: For 401, add the hash of the backend's token to `gateway.token_sha256`, and run `systemctl reload reconciler-gateway` or restart the pods.
      zh: 401：把后端所用令牌的哈希加入 `gateway.token_sha256`，再执行 `systemctl reload reconciler-gateway` 或重启 Pod。
    - en: For other statuses, correct the backend's call. The `error` field of the reply names the cause.
      zh: 其他状态码：修正后端的调用，响应中的 `error` 字段说明了原因。
    - en: >-
        If `seckill_gateway_http_unhandled_total` is rising, check its `reason` label. For `tls_handshake`, renew an expired certificate,
        and make the backend use https and trust the certificate. The service's log has the error and the caller's address.
      zh: '`seckill_gateway_http_unhandled_total` 在增长：查看它的 `reason` 标签。`tls_handshake`：更换已过期的证书，并确认后端使用 https 且信任该证书。服务日志中有错误和调用方地址。'
    - en: If that caller is a health check that breaks off the handshake, such as HAProxy's `ssl-hello-chk`, make it request `/readyz` at `gateway.metrics_listen`.
      zh: 如果调用方是中途断开握手的健康检查（如 HAProxy 的 `ssl-hello-chk`），请让它改为请求 `gateway.metrics_listen` 上的 `/readyz`。
    - en: For `unknown_route`, remove any path or trailing slash from the backend's base URL. For `unreadable_request`, keep the headers below 8 KiB, and use https only if the service has a certificate.
      zh: '`unknown_route`：去掉后端基础 URL 中的路径和末尾斜杠。`unreadable_request`：把请求头控制在 8 KiB 以内，且仅在服务配置了证书时使用 https。'
    - en: If `seckill_gateway_http_connections_refused_total` is rising, add instances, shrink the backend's connection pool, or raise `gateway.max_connections` and the limit on open files.
      zh: '`seckill_gateway_http_connections_refused_total` 在增长：增加实例、缩小后端的连接池，或调大 `gateway.max_connections` 和文件描述符上限。'
  wait:
    en: Do not wait during a sale.
    zh: 秒杀期间不能等。

SeckillGatewayNotSending:
  title:
    en: The gateway service cannot send order messages
    zh: 网关服务无法发送订单消息
  means:
    en: Buyers stay `QUEUED` until the daemon sends their messages, which is slower and happens only in act mode. No unit is lost.
    zh: 用户会停留在 `QUEUED`，直到守护进程补发消息；补发较慢，且只在 act 模式下进行。库存不会丢。
  steps:
    - en: Run `reconciler status`, and check that the daemon is in act mode.
      zh: 执行 `reconciler status`，确认守护进程处于 act 模式。
    - en: If the daemon cannot reach RocketMQ either, see `SeckillBrokerDown`.
      zh: 守护进程也连不上 RocketMQ：参见 `SeckillBrokerDown`。
    - en: Otherwise read the send error in the service's log. Check its `rocketmq` settings, its permission to send, and its network path to every broker.
      zh: 否则查看服务日志中的发送错误，检查它的 `rocketmq` 配置、发送权限，以及到每个 Broker 的网络。
    - en: If the `outcome` label of `seckill_gateway_messages_total` is mostly `late` or `dropped`, the brokers are too slow. Add brokers, or raise `gateway.send_concurrency`.
      zh: '`seckill_gateway_messages_total` 的 `outcome` 标签多为 `late` 或 `dropped`：Broker 太慢。请增加 Broker，或调大 `gateway.send_concurrency`。'
  wait:
    en: Safe to wait while the daemon keeps up. `SeckillBuyersWaiting` fires if it does not.
    zh: 守护进程跟得上时可以等；跟不上时会触发 `SeckillBuyersWaiting`。

SeckillGatewayDependencyDown:
  title:
    en: The gateway service cannot use Redis, RocketMQ or PostgreSQL
    zh: 网关服务无法使用 Redis、RocketMQ 或 PostgreSQL
  means:
    en: Without Redis, this instance's buyers get `SYSTEM_BUSY`. Without RocketMQ or PostgreSQL, they wait longer for their outcome. No unit is lost.
    zh: Redis 不可用时，该实例的用户收到 `SYSTEM_BUSY`；RocketMQ 或 PostgreSQL 不可用时，用户要等更久才能得到结果。库存不会丢。
  steps:
    - en: If the daemon cannot reach that service either, see `SeckillDependencyDown`.
      zh: 守护进程也连不上：参见 `SeckillDependencyDown`。
    - en: Otherwise search the service's log for `does not work`, which names the cause. Correct the address, login, permissions or topic, and restart the instance.
      zh: 否则在服务日志中搜索 `does not work`，其中有原因。修正地址、账号、权限或 Topic，然后重启该实例。
    - en: For PostgreSQL, `gateway.postgres_url` must reach the primary, and `reconciler migrate up` must have run.
      zh: 对于 PostgreSQL，`gateway.postgres_url` 必须指向主库，且已执行 `reconciler migrate up`。
  wait:
    en: Do not wait during a sale.
    zh: 秒杀期间不能等。

SeckillGatewayCertificateExpiring:
  title:
    en: The gateway service's certificate expires within a week
    zh: 网关服务的证书将在一周内过期
  means:
    en: Once it has expired, your backend cannot connect, and nobody can buy through this instance.
    zh: 证书过期后，后端无法建立连接，所有用户都无法通过该实例下单。
  steps:
    - en: Replace the files of `gateway.tls_cert_file` and `gateway.tls_key_file`. No restart is needed.
      zh: 替换 `gateway.tls_cert_file` 和 `gateway.tls_key_file` 指向的文件，无需重启。
    - en: If the alert stays, check that the service can read both files and that they belong together. Until then it serves the old certificate.
      zh: 告警仍未消除时，检查服务能否读取这两个文件，以及二者是否配对。在此之前，服务继续使用旧证书。
  wait:
    en: Safe to wait until shortly before the time in `seckill_gateway_certificate_expiry_timestamp_seconds`.
    zh: 可以等，但须在 `seckill_gateway_certificate_expiry_timestamp_seconds` 所示时间之前处理。

SeckillGatewaysDiffer:
  title:
    en: Instances of the gateway service have different keys or message settings
    zh: 网关服务各实例的密钥或消息配置不一致
  means:
    en: With different keys, a winner may not find their order after a Redis failover. With different message settings, your consumer may miss some order messages.
    zh: 密钥不一致时，Redis 故障切换后，抢购成功的用户可能查不到订单。消息配置不一致时，消费者可能收不到部分订单消息。
  steps:
    - en: Compare the labels of `seckill_gateway_config_info` across the instances. If a rolling update is stuck, finish it or undo it.
      zh: 比较各实例 `seckill_gateway_config_info` 的标签。滚动更新卡住时，请完成或回滚。
    - en: >-
        If `key` differs, give the differing instance the others' `gateway.key`, byte for byte, and restart it. Even a trailing line break
        makes the key different.
      zh: '`key` 不同：把该实例的 `gateway.key` 改成与其他实例逐字节一致，然后重启。末尾多一个换行就是另一个密钥。'
    - en: If `messages` differs, give it the daemon's `rocketmq` topic, tag, key, body, properties and routes, and restart it.
      zh: '`messages` 不同：把它的 `rocketmq` 配置（topic、tag、key、body、properties 和 routes）改成与守护进程一致，然后重启。'
  wait:
    en: Do not wait during a sale.
    zh: 秒杀期间不能等。

SeckillGatewayReloadRefused:
  title:
    en: The gateway service has refused a reload
    zh: 网关服务拒绝了重新加载配置
  means:
    en: >-
      The gateway keeps selling with its previous settings. A new token does not work yet, a removed token still works, and the next restart
      will fail.
    zh: 服务继续按原配置售卖。新令牌尚未生效，已删除的令牌仍然可用，且下次重启会失败。
  steps:
    - en: Search the service's log for `reload refused`, and correct the setting that it names.
      zh: 在服务日志中搜索 `reload refused`，修正其中指出的配置。
    - en: Run `systemctl reload reconciler-gateway`, or send SIGHUP again.
      zh: 执行 `systemctl reload reconciler-gateway`，或再次发送 SIGHUP。
  wait:
    en: Safe to wait until the next restart or change of tokens, unless a token has leaked.
    zh: 在下次重启或更换令牌之前可以等；令牌已泄露则不能等。

SeckillConsumerNotReady:
  title:
    en: A built-in consumer cannot place orders
    zh: 内置消费者无法下单
  means:
    en: The consumer cannot pull messages or reach PostgreSQL, or all its orders fail. The buyers in its queues wait.
    zh: 它无法拉取消息或连接 PostgreSQL，或者所有调用都失败。其队列中的用户在等待。
  steps:
    - en: Search that consumer's log for `consumer is not ready`, and follow the advice in that line.
      zh: 在该消费者的日志中搜索 `consumer is not ready`，按其中的建议处理。
    - en: Run `reconciler doctor`, which names locks and a missing standby.
      zh: 执行 `reconciler doctor`，它会指出锁和缺失的备库。
  wait:
    en: No message is lost, and ordering resumes after the repair. Do not wait during a sale.
    zh: 消息不会丢失，修复后会自动恢复下单。秒杀期间不能等。

SeckillConsumerRetries:
  title:
    en: Built-in consumers keep handing messages back
    zh: 内置消费者持续退回消息
  means:
    en: Some orders fail or wait for a lock, so their buyers stay queued. After 16 retries, a message is a dead letter.
    zh: 部分订单失败或在等锁，这些用户一直处于排队状态。重试 16 次后，消息会成为死信。
  steps:
    - en: Search the consumers' logs for `an order failed` and `a message cannot become an order`. Both lines have the cause and advice.
      zh: 在消费者日志中搜索 `an order failed` 和 `a message cannot become an order`，其中有原因和处理建议。
    - en: If `seckill_consume_errors_total` rises for `55P03`, run `reconciler doctor` to find the transaction that holds the lock.
      zh: 如果 `seckill_consume_errors_total` 中的 `55P03` 在上升，执行 `reconciler doctor` 找出持有锁的事务。
  wait:
    en: Nothing is oversold. Fix it before those buyers' reservations expire.
    zh: 不会超卖。请在这些用户的预占过期前解决。
