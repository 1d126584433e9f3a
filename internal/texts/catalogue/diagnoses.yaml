# The Chinese for diagnoses that are made or stored in English, by their English. {name} stands for any value.

# What an account could not read
Redis has lost it before its account was stored: 账单保存之前，Redis 已丢失其数据
its account was never stored, so only the refusals and releases that still have a claim are listed, without their users: 该版本从未保存账单，只能列出仍有裁决记录的拒单和释放，且没有用户 ID
