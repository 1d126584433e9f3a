# Words for machine names. The part after the dot is the name as JSON and logs have it.

# Verbs of the decision table, and actions of an approval
action.unindex:
  en: remove the index entry
  zh: 清理索引
action.wait:
  en: wait
  zh: 等待
action.confirm:
  en: confirm the order
  zh: 确认成单
action.advance:
  en: mark as ordered
  zh: 标记为已成单
action.compensate:
  en: complete the release
  zh: 回补库存
action.release:
  en: release the unit
  zh: 释放库存
action.send:
  en: send the message
  zh: 补发消息
action.resend:
  en: resend the message
  zh: 重发消息
action.none:
  en: nothing
  zh: 无操作
action.restore:
  en: restore the record
  zh: 恢复记录
action.adopt:
  en: rebuild and release
  zh: 重建并释放
action.restore_released:
  en: restore as released
  zh: 恢复为已释放
action.take_unit:
  en: take a unit
  zh: 补扣库存
action.fence:
  en: block late orders
  zh: 设置禁单标记
action.accept:
  en: accept the difference
  zh: 接受差异
action.follow:
  en: follow the shop's stock
  zh: 跟随商城库存
action.rebuild:
  en: rebuild the sale
  zh: 重建秒杀
action.import:
  en: register the version
  zh: 登记该版本
action.recount:
  en: recount the stock
  zh: 重新盘点

# What an approved action does
effect.restore:
  en: >-
    rebuild the record from its order; if Redis has lost the deduction too, take the unit again: available -1, reserved
    +1
  zh: 按订单重建记录；如果扣减也丢了，就补扣一件：可用 -1，已占 +1
effect.adopt:
  en: 'block any order for it, rebuild the record and release its unit: available +1, reserved -1'
  zh: 设禁单标记，重建记录后回补库存：可用 +1，已占 -1
effect.confirm:
  en: mark it as ordered; no stock moves
  zh: 标记为已成单，库存不变
effect.rebuild:
  en: recreate the bucket in Redis from the registry, the transfers and the orders
  zh: 根据登记信息、调拨记录和订单，在 Redis 中重建该库存桶
effect.import:
  en: register the version as yours, so that the daemon manages it; nothing changes in Redis
  zh: 将该版本登记为本环境所有，守护进程随即接手；Redis 不做任何修改
effect.release:
  en: 'block any order for it and release its unit: available +1, reserved -1'
  zh: 设禁单标记，并回补库存：可用 +1，已占 -1
effect.restore_released:
  en: 'rebuild its lost record as released: no stock moves yet'
  zh: 将丢失的记录重建为已释放：暂不改动库存
effect.take_unit:
  en: 'keep the order and take a unit for it: available -1, reserved +1'
  zh: 保留订单并补扣一件库存：可用 -1，已占 +1
effect.resend:
  en: resend its order message; no stock moves, and at most one order can result
  zh: 重发下单消息：库存不变，且最多只会生成一笔订单
effect.accept:
  en: record it as intended, for as long as it stays the same; no stock moves
  zh: 记为已接受，差异不变就不再上报：库存不变
effect.fence:
  en: block any order for it; the recount releases its unit
  zh: 设禁单标记，库存待重新盘点时回补

# Outcomes of an approval
outcome.applied:
  en: applied
  zh: 已执行
outcome.already:
  en: already done
  zh: 此前已完成
outcome.moved:
  en: 'not done: the data has moved on'
  zh: 数据已变化，未执行
outcome.refused:
  en: refused
  zh: 被拒绝
outcome.failed:
  en: failed
  zh: 失败
outcome.nothing:
  en: nothing to do
  zh: 无需操作

# Evidence of findings
field.activity_id:
  en: activity
  zh: 活动
field.sku_id:
  en: SKU
  zh: 商品
field.activity_version:
  en: version
  zh: 版本
field.bucket_id:
  en: bucket
  zh: 库存桶
field.initial:
  en: initial
  zh: 初始库存
field.available:
  en: available
  zh: 可用
field.reserved:
  en: reserved
  zh: 已占
field.released_total:
  en: released
  zh: 累计释放
field.allocated:
  en: allocated
  zh: 分配总量
field.paid_late:
  en: paid late
  zh: 延迟支付
field.quota:
  en: quota
  zh: 投放量
field.quota_needed:
  en: quota needed
  zh: 所需投放量
field.in_transit:
  en: in transit
  zh: 在途
field.initial_of_all_buckets:
  en: all buckets
  zh: 各桶合计
field.total:
  en: total
  zh: 总量
field.offers_too_many:
  en: offered beyond the shop's stock
  zh: 超出商城库存的可售件数
field.offers_too_few:
  en: not offered
  zh: 未放出的件数
field.active_in_version:
  en: active orders of this version alone
  zh: 仅本版本的有效订单
field.free:
  en: free units
  zh: 剩余数量
field.sold:
  en: sold counter
  zh: 已售计数
field.active:
  en: active orders
  zh: 有效订单
field.cancelled:
  en: cancelled orders
  zh: 已取消订单
field.unknown_status:
  en: orders of unknown status
  zh: 状态不明的订单
field.state:
  en: state
  zh: 状态
field.status:
  en: status
  zh: 预占状态
field.hash:
  en: record exists
  zh: 记录存在
field.send_pending:
  en: to send
  zh: 待发送
field.reservation_expiry:
  en: undecided
  zh: 待判定
field.order_id:
  en: order
  zh: 订单号
field.orders:
  en: orders
  zh: 订单
field.request_id:
  en: request
  zh: 请求
field.user_marker:
  en: user's key
  zh: 限购键
field.unit_deducted:
  en: unit deducted
  zh: 已扣库存
field.claim:
  en: claim
  zh: 裁决
field.keys:
  en: keys
  zh: 键
field.shard:
  en: shard
  zh: 分片
field.transfers:
  en: transfers
  zh: 调拨
field.retention_until_ms:
  en: kept until (ms)
  zh: 保留至（毫秒）
