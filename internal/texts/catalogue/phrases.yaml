# Sentences that the code puts together with texts.Say. `one` replaces `en` if {n} is 1.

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
unknown.title:
  en: Unknown kind `{kind}`
  zh: 未知类型 `{kind}`
unknown.means:
  en: A newer release reported this, so its risk is not known here.
  zh: 由更新的版本上报，当前版本无法判断其风险。
unknown.step:
  en: Look at it with the release that the daemon runs.
  zh: 请使用与守护进程相同的版本查看。
unknown.wait:
  en: Do not assume that it can wait.
  zh: 不要默认可以等。

# Runbooks
runbook.languages:
  en: English | [简体中文](zh-Hans/{page})
  zh: '[English](../{page}) | 简体中文'
runbook.title:
  en: Runbooks
  zh: 值班手册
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
  zh: 命令中的大写单词是占位符。`reconciler task show TASK` 会输出同样的步骤，并填好任务号和活动参数。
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
money.buyers_wait:
  en: No double sale is known, but buyers may be waiting.
  zh: 未发现超卖，但可能有用户在等待出单。
money.stock_held:
  en: No double sale is known, but units stay unsold.
  zh: 未发现超卖，但有库存卖不出去。
money.unknown:
  en: The risk to money cannot be checked.
  zh: 暂时无法确认是否有资损。
money.unknown_detail:
  en: Nothing is released without evidence.
  zh: 证据不全时不会释放任何库存。
money.none:
  en: No risk to money is known.
  zh: 未发现资损风险。
money.compared:
  en: Redis and PostgreSQL were last compared {n} minutes ago.
  one: Redis and PostgreSQL were last compared a minute ago.
  zh: 最近一次对账在 {n} 分钟前。
money.just_compared:
  en: Redis and PostgreSQL were compared just now.
  zh: 刚刚完成对账。
money.not_compared:
  en: Redis and PostgreSQL have not been compared yet.
  zh: 尚未进行过对账。

# The first line: what do I do?
todo.some:
  en: '{n} things need you.'
  one: 1 thing needs you.
  zh: '{n} 项待处理。'
todo.none:
  en: Nothing needs you.
  zh: 无需处理。
todo.first:
  en: 'Next: {step}'
  zh: 下一步：{step}
problem.away:
  en: '{service} cannot be read'
  zh: '{service} 无法访问'
problem.away_step:
  en: 'Find out what is wrong with {service}, and bring it back: `reconciler doctor`.'
  zh: 排查并恢复 {service}：`reconciler doctor`。
problem.damaged:
  en: The sale's data in Redis is damaged
  zh: Redis 中的活动数据损坏
problem.paused:
  en: The sale is paused
  zh: 销售已暂停
problem.paused_step:
  en: Ask whoever paused the sale whether it may go on. Then run `reconciler scope resume {flags}`.
  zh: 先与暂停人确认可以恢复，再执行 `reconciler scope resume {flags}`。
problem.not_opened:
  en: The sale was never opened
  zh: 活动尚未开放
problem.not_opened_step:
  en: Repeat the `reconciler scope create` or `reconciler scope roll` that was interrupted.
  zh: 重新执行中断的 `reconciler scope create` 或 `reconciler scope roll`。
problem.replaced:
  en: Gateways use version {current}, which does not sell this SKU now
  zh: 网关当前使用版本 {current}，而该版本此刻不售卖这个 SKU
problem.replaced_step:
  en: 'Check the versions: `reconciler scope list --activity {activity}`. Close the old one if this is intended.'
  zh: 核对各版本：`reconciler scope list --activity {activity}`。如果符合预期，请关闭旧版本。
problem.found:
  en: 'The last comparison found: {title}'
  zh: 最近一次对账发现：{title}
problem.found_step:
  en: 'Compare again, repair what is safe and open tasks for the rest: `reconciler reconcile --deep --repair`.'
  zh: 重新对账，自动修复能安全处理的部分，其余生成任务：`reconciler reconcile --deep --repair`。
problem.incomplete:
  en: The last comparison could not read everything
  zh: 最近一次对账数据不完整
problem.incomplete_step:
  en: 'Compare again, and see what cannot be read: `reconciler reconcile`.'
  zh: 重新对账，查看哪些数据读不到：`reconciler reconcile`。
problem.no_daemon:
  en: No daemon is working
  zh: 没有守护进程在工作
problem.no_daemon_step:
  en: 'Start the daemon, or stuck reservations stay stuck: `systemctl start reconciler` or `reconciler run`.'
  zh: 启动守护进程，否则卡住的预占无人处理：`systemctl start reconciler` 或 `reconciler run`。
problem.switched:
  en: Repairs were switched off by {by}
  zh: '{by} 已切换为只观察模式'
problem.switched_step:
  en: Ask {by} whether repairs may go on. Then run `reconciler mode act --reason "why"`.
  zh: 先与 {by} 确认可以恢复，再执行 `reconciler mode act --reason "理由"`。
problem.job_paused:
  en: Job `{job}` was paused by {by}
  zh: 作业 `{job}` 已被 {by} 暂停
problem.job_paused_step:
  en: Ask {by} whether the job may go on. Then run `reconciler job resume {job}`.
  zh: 先与 {by} 确认可以恢复，再执行 `reconciler job resume {job}`。
problem.overdue:
  en: Reservations have been overdue for more than five minutes
  zh: 有预占逾期五分钟以上仍未处理
problem.overdue_step:
  en: 'Check that the mode is `act`, that the sale is not held, and that the jobs succeed: `reconciler job list`.'
  zh: 确认当前为 `act` 模式、活动未被冻结，且各作业运行正常：`reconciler job list`。
