# The Chinese for the headers and labels of the commands' tables, by their English.
"yes": 是
"no": 否
order: 订单
claim: 裁决
