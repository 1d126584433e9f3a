# The settings that most shops change, at their defaults. docs/reference/settings.md lists all settings.
# `reconciler config check` validates this file, and `reconciler config show` prints the effective values.

# observe only reports. act drives every stuck reservation to an order or a release.
mode: observe

# The language (en or zh-Hans) and time zone (such as Asia/Shanghai) of commands and notifications.
language: en
time_zone: UTC

redis:
  # The standalone server, the sentinels, or some cluster nodes.
  addrs: [127.0.0.1:6379]

postgres:
  # The order database. To keep the password out of this file, set url_file instead.
  url: postgres://127.0.0.1:5432/seckill

rocketmq:
  name_servers: [127.0.0.1:9876]
  # The topic that your gateway sends to, and the group of your order consumer.
  topic: seckill-order
  consumer_group: seckill-order-consumer

returns:
  # Whether to resell the units of cancelled orders. Read docs/operate/stock.md first.
  enabled: false

admin:
  # The console login: the hash that `reconciler config token` prints.
  change_token_sha256: ""

notify:
  # Where the daemon asks for help: dingtalk, feishu, wecom, slack, alertmanager or webhook.
  dingtalk:
    url: ""
