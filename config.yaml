# All settings, with their defaults. Flags override environment variables, which
# override this file. A variable's name is the path in upper case: scanner.send_grace
# is RECONCILER_SCANNER_SEND_GRACE. Lists in variables are comma-separated.
# Durations need a unit: 300ms, 3s, 10m, 24h.
# Settings marked "Reloadable" take effect on SIGHUP (systemctl reload).
# All others need a restart.
# `reconciler config check` validates the settings; `reconciler config show` prints the effective values.
# For editors, docs/config.schema.json describes this file as a JSON Schema.

# observe: decide, count and report, but change nothing in Redis, claims or
# orders. act: drive every stuck reservation to ORDER_CREATED or RELEASED.
# One of: observe, act.
mode: observe

# Language of command explanations, notifications and the webhook. LANG is ignored because
# scripts parse the output. zh and zh-CN are aliases of zh-Hans.
# One of: en, zh-Hans.
language: en

# Time zone for command output and human-readable reports: a name such as Asia/Shanghai,
# or an offset such as +08:00. JSON and logs are always in UTC.
time_zone: UTC

# The servers that hold the reservations.
redis:
  # host:port addresses of the standalone server, the sentinels, or some cluster nodes.
  addrs: [127.0.0.1:6379]
  # Redis topology. auto: sentinel if sentinel.master is set, otherwise detected from the
  # first server that responds.
  # One of: auto, standalone, sentinel, cluster.
  mode: auto
  # Number of the database that holds the sales. Must be 0 for a cluster.
  db: 0
  # Prefix of all keys and channels, up to the hash tag's opening brace. Gateways and
  # consumers must use the same prefix.
  key_prefix: 'seckill:'
  # ACL user; empty for the default user.
  username: ""
  # Password for that user.
  # To read it from a file, set password_file instead.
  # A running daemon picks up changes to that file.
  password: ""
  # Settings for sentinel mode.
  sentinel:
    # Master name, as configured in the sentinels.
    master: ""
    # ACL user for the sentinels; empty for the default user.
    username: ""
    # Password for the sentinels.
    # To read it from a file, set password_file instead.
    # A running daemon picks up changes to that file.
    password: ""
  # TLS for connections to the servers and sentinels.
  tls:
    # Whether to use TLS.
    enabled: false
    # PEM file of CA certificates for verifying the server; empty to use the system roots.
    ca_file: ""
    # PEM file of the client's certificate; empty for none.
    cert_file: ""
    # PEM file of the client certificate's key.
    key_file: ""
    # Name to verify in the server's certificate; empty to use the host being connected to.
    server_name: ""
  # Connection timeout.
  dial_timeout: 2s
  # Timeout for one command or a whole pipeline. After a timeout the outcome is unknown, and
  # the command is retried later with the same ids.
  command_timeout: 2s
  # Connections per server in each pool. Scans, writes and reconciliation use separate
  # pools.
  pool_size: 10
  # Percentage of a server's time that this process may use under buyer load, from 5 to 100.
  # Recovery and scheduled reconciliations use less while commands queue up in the server.
  # There is no limit on an idle server, or at 100.
  busy_percent: 20
  # A change to a sale waits until each master's connected replicas have it (WAIT), and
  # at least this many. If fewer do, it prints a warning.
  wait_replicas: 0
  # Also wait until the change is on disk (WAITAOF; Redis 7.2 or later with
  # appendonly).
  wait_aof: false
  # Timeout for each of these waits. All masters are asked at once.
  wait_timeout: 1s

# The order database, which also holds the claims (schema seckill).
postgres:
  # Connection string, as a URL or keyword=value pairs; sslmode controls TLS. The role needs
  # the privileges of seckill_daemon, or of seckill_operator for commands that decide tasks.
  # To read it from a file, set url_file instead.
  # A running daemon picks up changes to that file.
  url: postgres://127.0.0.1:5432/seckill
  # Connection string for the owner of schema seckill, used by `migrate`; empty to use url.
  # To read it from a file, set migrate_url_file instead.
  migrate_url: ""
  # Connection pool size. The lease uses one additional connection.
  max_conns: 8
  # Connection timeout.
  connect_timeout: 3s
  # Timeout for one statement.
  statement_timeout: 10s

# The brokers between the gateway and the order consumer.
rocketmq:
  # Name servers, or the remoting ports of proxies, each host:port.
  name_servers: [127.0.0.1:9876]
  # Topic of the order messages. Must match the gateway's.
  topic: seckill-order
  # Consumer group of the order consumer. If it is wrong, every message appears unread or
  # lost; fencer.max_release limits the damage.
  consumer_group: seckill-order-consumer
  # Tag of the order messages, the same as the gateway's; empty for none.
  tag: ""
  # Key of an order message, as the gateway sets it. ${name} expands to that field of the
  # reservation's hash. The daemon sends with this key and searches by it.
  key: ${message_id}
  # Body of an order message, as the gateway sends it: JSON, with ${name} as in key.
  # `reconciler doctor` prints the template that matches your gateway. none: the message
  # cannot be rebuilt, so the daemon never sends, and a task lists the waiting buyers.
  body: '{"schema_version":1,"message_id":"${message_id}","reservation_id":"${reservation_id}","request_id":"${request_id}","activity_id":"${activity_id}","sku_id":"${sku_id}","user_id":"${user_id}","activity_version":${activity_version},"bucket_id":${bucket_id},"reserved_at_ms":${reserved_at_ms}}'
  # User properties of an order message, as the gateway sets them, such as {tenant-id:
  # '${tenant_id}'}. A value is a constant or contains ${name} as in key. A property is
  # omitted if its field is missing from the hash.
  properties: {}
  # Per-activity overrides of the topic, group, tag or properties, such as [{activities:
  # [10001, 10002], topic: spring, consumer_group: spring-orders, tag: ORDER}]. Omitted
  # fields default to the settings above.
  routes: []
  # How the daemon determines what the order consumer did with a message. remoting: use the
  # group's offsets, or probes if behind a proxy or once POP has been detected. A probe is a
  # resend of the same message. pull: like remoting, but ignore earlier POP detections.
  # probe: always use probes. pop: do not try; an operator decides those reservations.
  # One of: remoting, pull, probe, pop.
  consumer_protocol: remoting
  # How long to wait for the consumer to create an order from a probe, or to fail on it.
  probe_wait: 1m
  # Maximum time that a consumer can hold a message without responding. After this, a probed
  # reservation is released even if no later buyer has an order. 0s: never.
  longest_hold: 0s
  # A managed service's dead-letter topic for the group, read in addition to %DLQ% followed
  # by the group name; empty for none.
  dead_letter_topic: ""
  # Producer group that the daemon uses to send.
  producer_group: seckill-reconciler
  # Consumer group that the daemon uses to read. It commits no offsets. Never use the order
  # consumer's group.
  reader_group: TOOLS_CONSUMER
  # Instance id of a managed service that expects it in every request (namespaceV2 in Java's
  # client); empty for none. It is not added to the names of topics and groups.
  namespace: ""
  # Access key for the brokers' ACL; empty for none.
  access_key: ""
  # Secret key for that access key.
  # To read it from a file, set secret_key_file instead.
  # A running daemon picks up changes to that file.
  secret_key: ""
  # TLS for connections to name servers and brokers. Certificates are verified for both
  # reading and sending.
  tls:
    # Whether to use TLS.
    enabled: false
    # PEM file of CA certificates for verifying the server; empty to use the system roots.
    ca_file: ""
    # PEM file of the client's certificate; empty for none.
    cert_file: ""
    # PEM file of the client certificate's key.
    key_file: ""
    # Name to verify in the server's certificate; empty to use the host being connected to.
    server_name: ""
  # Connection timeout.
  dial_timeout: 1s
  # Timeout for one request.
  request_timeout: 3s
  # Timeout for one send. After a timeout the outcome is unknown (SEND_UNKNOWN): the message
  # may still be stored later.
  send_timeout: 3s
  # Maximum messages sent per second, across all buckets.
  # Reloadable.
  send_rate: 5000
  # Maximum concurrent sends.
  send_concurrency: 64
  # Allowance for clock skew between Redis and the brokers. The search for a message (the
  # sweep) starts this long before its reservation. If the skew exceeds half this value, the
  # evidence is unknown.
  sweep_margin: 5m
  # Maximum messages that the sweep tracks, at 8 bytes each. Above this, the evidence is
  # unknown.
  max_sweep_messages: 8000000

# Sales that your own tool creates in Redis. See docs/adopt/adopting.md.
scopes:
  # How to handle an unregistered sale that has orders in this database. report: list it in
  # the status summary, doctor and reports. strict: also mark a reconciliation of all sales
  # as incomplete. import: register it once all its buckets are open and agree. off: disable
  # discovery.
  # One of: report, strict, import, off.
  discover: report

# Sends the order messages that gateways left unsent.
scanner:
  # Interval between passes, start to start. Passes never overlap.
  every: 500ms
  # Reservations per page. Each page takes one round trip to Redis and one to PostgreSQL.
  batch: 256
  # Time limit for one pass. Remaining work carries over to the next pass.
  pass_limit: 10s
  # Maximum reservations per pass, across all buckets.
  pass_items: 20000
  # How long a gateway has to send the message itself.
  # Reloadable.
  send_grace: 3s
  # How to handle a reservation that expired unsent. resend: keep trying to send it.
  # release: release it once its message is proven absent.
  # One of: resend, release.
  # Reloadable.
  unsent: resend
  # How many times a broker may reject a message (too large, illegal) before a task is
  # opened. An unreachable broker does not count.
  # Reloadable.
  max_refusals: 3

# Decides expired reservations: confirm the order, resend or release.
fencer:
  # Interval between passes, start to start. Passes never overlap.
  every: 1s
  # Reservations per page. Each page takes one round trip to Redis and one to PostgreSQL.
  batch: 1000
  # Time limit for one pass. Remaining work carries over to the next pass.
  pass_limit: 30s
  # Maximum reservations per pass, across all buckets.
  pass_items: 50000
  # Time after the last send before a message counts as absent. The early resend of a lost
  # message waits only a fifth of it.
  # Reloadable.
  settle: 10s
  # Delay before rechecking a reservation that the scanner has not sent yet.
  # Reloadable.
  recheck: 30s
  # Minimum time between sending a message and the early recovery of its unexpired
  # reservation, which records an order or rejection in Redis, and resends a lost message
  # once. Raise it to 30s only if a failover can lose commits and PostgreSQL shows no
  # timeline, as on Aurora. That gives the standby time to catch up.
  # 0: do nothing before expiry.
  # Reloadable.
  first_look: 1ms
  # How to handle a reservation whose message is proven absent. resend: resend up to
  # max_resends times, then release. release: release immediately.
  # One of: resend, release.
  # Reloadable.
  lost_message: resend
  # Maximum resends of a lost message at the expiry, before its reservation is released. Before
  # the expiry, it gets as many early resends, and a message consumed without an answer as many again.
  # Reloadable.
  max_resends: 3
  # How to handle a reservation whose message is in the dead-letter topic. hold: open a
  # task, and release after dead_letter_after. release: release immediately.
  # One of: hold, release.
  # Reloadable.
  dead_letter: hold
  # How long a dead letter is held, counted from when the broker stored it.
  # Reloadable.
  dead_letter_after: 24h
  # How to handle a reservation that is pending release but has an order. auto: mark it
  # ORDER_CREATED. manual: wait for an operator to confirm.
  # One of: auto, manual.
  # Reloadable.
  confirm: auto
  # A task is opened if evidence is still missing this long after the expiry.
  # Reloadable.
  escalate_after: 1h
  # Initial backoff before rechecking an undecided reservation. It doubles each time, with
  # jitter.
  # Reloadable.
  backoff_min: 1s
  # Maximum backoff.
  # Reloadable.
  backoff_max: 5m
  # Circuit breaker for releases that the daemon infers. If they exceed this limit, or
  # silent reservations would exceed it on expiry, the bucket's releases halt and a
  # release_storm task opens. Their share is also limited per activity and consumer group.
  max_release:
    # Percentage of the bucket's reserved and resold units, including those released in the window.
    # Of recent buyers, min plus this share plus as much again (at most 5 points) may be silent,
    # but no majority unless it is above 50.
    # Reloadable.
    percent: 5
    # Number of releases always allowed, however few units are reserved.
    # Reloadable.
    min: 20
    # Length of the window.
    # Reloadable.
    window: 10m

# Puts released units back into stock.
compensator:
  # Interval between passes, start to start. Passes never overlap.
  every: 1s
  # Reservations per page. Each page takes one round trip to Redis and one to PostgreSQL.
  batch: 1000
  # Time limit for one pass. Remaining work carries over to the next pass.
  pass_limit: 10s
  # Maximum reservations per pass, across all buckets.
  pass_items: 50000

# Executes transfers between the buckets of a version, and completes stock adjustments.
transfer:
  # Interval between passes, start to start. Each pass checks all transfers of versions
  # within their retention.
  every: 2s
  # Time limit for one pass.
  pass_limit: 10s
  # How long units may be in transit before reconciliation reports stuck_transfer.
  stuck_after: 1m
  # What to do when a bucket is short of a unit for an order or transfer, and other buckets
  # have stock. auto: a repair transfers one. off: wait until one is freed or added.
  # Withdrawals draw on every open bucket either way.
  # One of: off, auto.
  fill_deficit: auto

# Moves spare stock to sold-out buckets.
rebalance:
  # Whether to rebalance automatically. `reconciler rebalance --plan` previews the
  # transfers, and --apply makes them once.
  enabled: false
  # Interval between checks. A bucket's demand is its request count in that interval.
  every: 10s
  # Minimum units that a bucket keeps. It always keeps enough for its demand.
  keep: 0
  # Percentage of a bucket's spare units to move at a time.
  share_percent: 50
  # Minimum units that a bucket receives at a time.
  min_units: 1
  # Maximum units moved at a time, per version.
  max_units: 1000
  # How long a bucket is excluded from rebalancing after a transfer.
  cool_down: 20s

# Resells the units of cancelled orders. See docs/operate/stock.md.
returns:
  # Enable only if your shop restocks in the same transaction that cancels an order.
  # Requires reconcile.quick and reconcile.repair: auto.
  enabled: false
  # Interval between passes, start to start.
  every: 5s
  # How long an order must stay cancelled before its unit is resold. An order paid within
  # this time keeps its unit.
  grace: 10s
  # Circuit breaker for reselling. Above this limit, a bucket's returns halt until an
  # operator resolves the return_storm task. Unpaid orders from one rush are all cancelled
  # at about the same time, so the limit does not apply while the shop's counter matches
  # its orders. It always applies if it is tighter than the default in any part: a lower
  # percent, a lower min or a longer window.
  max_return:
    # Percentage of the bucket's reserved units at the start of the window.
    # Reloadable.
    percent: 50
    # Number of returns always allowed, however few units are reserved.
    # Reloadable.
    min: 20
    # Length of the window.
    # Reloadable.
    window: 10m

# How to handle external changes to the shop's stock. See docs/operate/stock.md.
stock:
  # What to do when Redis offers more units than the shop has free. down: withhold them until
  # the shop has them again. off: open an offers_too_many task before withholding more than 5
  # units or 1%. Imported sales, and a reconcile.repair other than auto, imply off.
  # One of: off, down.
  follow: down

# Compares the stock in Redis with the orders in PostgreSQL.
reconcile:
  # Delay between rounds. A finding counts only if it is unchanged in a later round.
  settle: 5s
  # Reservations per page. Each page takes one round trip to Redis and one to PostgreSQL.
  batch: 1000
  # Maximum reservations read individually per second; 0: no limit. A rebuild ignores a rate of 20000 or more while no other bucket is on sale.
  rate: 20000
  # Schedule for quick reconciliation, which compares the counters of all buckets and the
  # reservations of those with drift. Use six cron fields (seconds first), or @every and a
  # duration; empty to disable. Cron times are in UTC unless prefixed with CRON_TZ=zone.
  quick: 0 * * * * *
  # Time limit for a quick reconciliation. Anything not read by then is incomplete.
  quick_limit: 50s
  # Schedule for deep reconciliation, which compares every reservation and order. Same
  # syntax as quick. The default is 03:30 UTC, which is 11:30 in Beijing. For 03:30 there,
  # write "CRON_TZ=Asia/Shanghai 0 30 3 * * *". `reconciler job list` shows the next run in
  # local time.
  deep: 0 30 3 * * *
  # Time limit for a deep reconciliation. The next one resumes where it stopped.
  deep_limit: 6h
  # How to handle findings that are provably safe to repair. auto: repair them in act mode.
  # off: only report them.
  # One of: off, auto.
  repair: auto
  # Maximum repairs per pass. The rest wait for the next pass. A limit of 1000 or more does
  # not apply to restoring what Redis has lost. A lower one limits all repairs.
  max_repairs: 1000
  # How long reports are kept in PostgreSQL and report_dir. After this, the daemon deletes
  # its own consistent quick reports, and a purge deletes the others. The newest finished
  # report for each mode and selection is kept as a baseline. 0: forever.
  retention: 168h
  # Directory where each report is also written, as JSON and HTML; empty for none. It must
  # exist.
  report_dir: ""

# Where to send notifications when the status summary gets worse, a halt begins or a task
# opens. See docs/operate/calls.md.
notify:
  # Status polling interval. A notification is sent after three failing checks. The problem
  # clears after twelve passing checks, or more if it is flapping.
  every: 5s
  # A DingTalk group's custom bot.
  dingtalk:
    # Webhook URL from the chat service, including its token; empty to disable.
    # To read it from a file, set url_file instead.
    # A running daemon picks up changes to that file.
    url: ""
    # Signing secret, if the bot's security settings require one.
    # To read it from a file, set secret_file instead.
    # A running daemon picks up changes to that file.
    secret: ""
  # A Feishu or Lark group's custom bot.
  feishu:
    # Webhook URL from the chat service, including its token; empty to disable.
    # To read it from a file, set url_file instead.
    # A running daemon picks up changes to that file.
    url: ""
    # Signing secret, if the bot's security settings require one.
    # To read it from a file, set secret_file instead.
    # A running daemon picks up changes to that file.
    secret: ""
  # A WeCom group bot.
  wecom:
    # Webhook URL from the chat service, including its token; empty to disable.
    # To read it from a file, set url_file instead.
    # A running daemon picks up changes to that file.
    url: ""
  # A Slack incoming webhook.
  slack:
    # Webhook URL from the chat service, including its token; empty to disable.
    # To read it from a file, set url_file instead.
    # A running daemon picks up changes to that file.
    url: ""
  # Prometheus Alertmanager, which routes notifications to email, PagerDuty and others.
  alertmanager:
    # Alertmanager URL, such as http://alertmanager:9093, with user:password@ if it requires
    # authentication; empty to disable. For a cluster, list every member, separated by commas.
    # To read it from a file, set url_file instead.
    # A running daemon picks up changes to that file.
    url: ""
    # Value of the alerts' "installation" label, such as production. It must be the same on
    # all instances of one installation. Empty: the database's name and a hash of its
    # identity. Set it if staging runs on a snapshot of production, which has the same
    # identity.
    installation: ""
  # Your own HTTP endpoint. New tasks and halts are posted to it as JSON.
  webhook:
    # HTTP or HTTPS URL to post to; empty to disable. Redirects are not followed, and no proxy
    # is used.
    # To read it from a file, set url_file instead.
    # A running daemon picks up changes to that file.
    url: ""
    # Signing secret, at least 16 characters long.
    # To read it from a file, set secret_file instead.
    # A running daemon picks up changes to that file.
    secret: ""
    # Events to post. opened: each new task and halt. all: also when they end, and when the
    # status summary changes.
    # One of: opened, all.
    events: opened
    # Timeout for one request.
    timeout: 5s
    # Polling interval for new tasks.
    every: 5s

# Deletes old records. An age of 0 keeps them forever. In observe mode, claims and
# transfers are kept.
purge:
  # Purge schedule, with the same syntax as reconcile.quick (UTC unless prefixed with
  # CRON_TZ=zone); empty to disable. Review `reconciler purge --plan` before setting it.
  schedule: ""
  # Minimum age for deleting a claim. It must exceed how long brokers retain messages,
  # retries and dead letters, and how long anyone may replay them: a message that outlives
  # its claim could still create an order. A claim is always kept while its order exists,
  # and until its version is CLOSED and past its retention.
  claims_after: 720h
  # How long closed tasks are kept. Open tasks are never deleted.
  tasks_after: 2160h
  # How long transfers and stock adjustments are kept after their version's retention ends.
  transfers_after: 720h
  # How long a job's record is kept after its last run, for example when an upgrade removes
  # the job. Paused jobs are never deleted.
  jobs_after: 720h
  # How long the console's chart samples are kept. Once a sale report is stored, the daemon
  # automatically deletes that sale's older samples, except the newest for each version.
  samples_after: 168h
  # How long the list of buyers who got no order is kept after the sale's retention ends.
  # The list contains user ids, as do the claims of refusals, which lose them at the same time.
  # 0: forever. The sale report's totals are always kept.
  buyers_after: 0s
  # Rows scanned or deleted per statement.
  batch: 1000

# Leader election. Only the instance that holds the lease runs jobs.
lease:
  # How long the lease lasts without renewal. A disconnected leader stops after two thirds
  # of this time, so there are never two active leaders.
  ttl: 5s

# Daemon process settings.
run:
  # Graceful shutdown timeout: how long to wait for running passes to stop.
  stop_timeout: 20s

# The HTTP server for health, readiness and metrics.
admin:
  # Address to listen on, host:port; empty for no server, port 0 for a free
  # one.
  listen: 127.0.0.1:8642
  # Whether listen may be an address reachable from other machines. Health and metrics are
  # still served without authentication, and tokens require tls_cert_file or trusted_proxy.
  allow_remote: false
  # External URL of the console when it is behind a proxy, such as
  # https://ops.example.com/seckill. Used for links, redirects and cookies. Empty: the
  # listen address.
  public_url: ""
  # Host names that requests may use, in addition to localhost, IP addresses and the host of
  # public_url. Others are rejected, which prevents DNS rebinding.
  allowed_hosts: []
  # Timeout for one readiness check.
  check_timeout: 2s
  # SHA-256 of the read-only token for the console and API, as printed by
  # `reconciler config token`; empty to disable this token.
  read_token_sha256: ""
  # SHA-256 of the read-write token; empty to disable this token.
  change_token_sha256: ""
  # Browser session lifetime, across all instances. Changing a token ends its sessions.
  session_time: 12h
  # PEM file of the server's certificate; empty for plain HTTP.
  tls_cert_file: ""
  # PEM file of the certificate's key.
  tls_key_file: ""
  # The reverse proxy that terminates TLS and may authenticate users. See
  # docs/operate/console.md.
  trusted_proxy:
    # The proxy's source addresses, such as [10.0.3.7, 10.0.4.0/28]. Unencrypted requests from
    # these may carry tokens. With user_header, anyone who connects from them can impersonate
    # any user.
    addresses: []
    # Header that carries the user name, such as X-Forwarded-User; if empty, users sign in
    # with a token. The proxy must overwrite this header and role_header in every request.
    user_header: ""
    # Header with the user's roles or groups, separated by commas, such as X-Forwarded-Groups.
    role_header: ""
    # Roles or groups with read-only access.
    read_roles: [read]
    # Roles or groups with read-write access.
    change_roles: [change]

# Logging to standard error.
log:
  # Minimum log level.
  # One of: debug, info, warn, error.
  # Reloadable.
  level: info
  # Log line format.
  # One of: text, json.
  format: text

# How user ids appear in logs, commands and the console.
observe:
  # Key for hashing user ids in logs, command output and the console. If empty, a key is
  # generated once and stored in seckill.user_hash_key.
  # To read it from a file, set user_hash_key_file instead.
  user_hash_key: ""

# OpenTelemetry traces of job runs and their requests.
tracing:
  # Address of an OTLP/HTTP collector, such as http://127.0.0.1:4318; empty
  # for no traces. Without a path, /v1/traces is added.
  # To read it from a file, set endpoint_file instead.
  endpoint: ""
  # Value of the Authorization header sent to the collector; empty for none.
  # To read it from a file, set authorization_file instead.
  authorization: ""
  # Fraction of runs to trace, from 0 to 1.
  sample: 1
  # Timeout for one export.
  timeout: 5s
