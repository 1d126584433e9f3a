# Every setting of the reconciler with its default. Settings are overridden by
# environment variables (the path in capitals: scanner.send_grace is
# RECONCILER_SCANNER_SEND_GRACE; lists with commas) and those by flags.
# Durations are written with their unit: 300ms, 3s, 10m, 24h.
# A running daemon takes over what is marked so when it is reloaded (SIGHUP,
# systemctl reload); everything else needs a restart.
# `reconciler config check` finds mistakes, `reconciler config show` tells what is in force.
# For editors, docs/config.schema.json describes this file as a JSON Schema.

# observe: decide, count and report, but change nothing in Redis, claims or
# orders. act: drive every stuck reservation to ORDER_CREATED or RELEASED.
# One of: observe, act.
mode: observe

# Language of the commands' explanations, of calls and of the webhook. LANG has no effect,
# since scripts read the output. zh and zh-CN are read as zh-Hans.
# One of: en, zh-Hans.
language: en

# Zone of the times in the commands' tables and in reports for people: a name such as
# Asia/Shanghai, or an offset such as +08:00. JSON and logs are always in UTC.
time_zone: UTC

# The servers that hold the reservations.
redis:
  # Servers, each host:port: the one server, the sentinels, or some nodes of
  # the cluster.
  addrs: [127.0.0.1:6379]
  # How the servers are arranged. auto: sentinel if sentinel.master is set,
  # else what the first server that answers says.
  # One of: auto, standalone, sentinel, cluster.
  mode: auto
  # Number of the database that holds the sales. A cluster has only 0.
  db: 0
  # What all keys and channels begin with, up to the brace of the hash tag. Gateways and
  # consumers must use the same.
  key_prefix: 'seckill:'
  # ACL user; empty for the default user.
  username: ""
  # Password of that user.
  # Instead of it, password_file may name a file that holds it.
  # A running daemon follows that file.
  password: ""
  # Settings of the sentinels, for mode sentinel.
  sentinel:
    # Name of the master set, as the sentinels know it.
    master: ""
    # ACL user at the sentinels; empty for the default user.
    username: ""
    # Password at the sentinels.
    # Instead of it, password_file may name a file that holds it.
    # A running daemon follows that file.
    password: ""
  # TLS to the servers and sentinels.
  tls:
    # Whether to use TLS.
    enabled: false
    # PEM file of the authorities that the server's certificate is checked
    # against; empty for those of the system.
    ca_file: ""
    # PEM file of the client's certificate; empty for none.
    cert_file: ""
    # PEM file of the client certificate's key.
    key_file: ""
    # Name that the server's certificate must carry; empty for the host that
    # was dialled.
    server_name: ""
  # Time to wait for a connection.
  dial_timeout: 2s
  # Time to wait for one reply, or for all replies of a pipeline. After it the outcome is
  # unknown, and the call is repeated later with the same ids.
  command_timeout: 2s
  # Connections to each server, for each of the separate pools of scanning,
  # changing and reconciling.
  pool_size: 10
  # Percent of a server's time that this process takes while buyers are busy on it, from 5 to 100.
  # More drains a backlog sooner, and makes purchases slower. A quiet server is used fully.
  busy_percent: 20
  # `scope create` and `scope roll` wait until this many replicas have the new scopes
  # (WAIT). If fewer do, they print a warning.
  wait_replicas: 0
  # Also wait until the new scopes are on disk (WAITAOF; Redis 7.2 or later with
  # appendonly).
  wait_aof: false
  # Longest such wait at each master.
  wait_timeout: 1s

# The database of the orders, which also holds the claims (schema seckill).
postgres:
  # Connection string, as a URL or as keyword=value pairs; TLS by its sslmode.
  # The role needs the rights of seckill_daemon, for commands that decide
  # tasks those of seckill_operator.
  # Instead of it, url_file may name a file that holds it.
  # A running daemon follows that file.
  url: postgres://127.0.0.1:5432/seckill
  # Connection string of the owner of schema seckill, for `migrate`; empty:
  # the same as url.
  # Instead of it, migrate_url_file may name a file that holds it.
  migrate_url: ""
  # Connections in the pool; the lease has one more of its own.
  max_conns: 8
  # Time to wait for a connection.
  connect_timeout: 3s
  # Longest time of one statement.
  statement_timeout: 10s

# The brokers between the gateway and the order consumer.
rocketmq:
  # Name servers, or the remoting ports of proxies, each host:port.
  name_servers: [127.0.0.1:9876]
  # Topic of the order messages, as the gateway has it.
  topic: seckill-order
  # Consumer group of the order consumer. A wrong one makes every message
  # look unread or lost; fencer.max_release bounds the harm.
  consumer_group: seckill-order-consumer
  # Tag of the order messages, the same as the gateway's; empty for none.
  tag: ""
  # Key of an order message, as the gateway sets it. ${name} stands for that field of the
  # reservation's hash. The daemon sends with this key, and searches by it.
  key: ${message_id}
  # Body of an order message, as the gateway sends it: JSON, with ${name} as in key.
  # `reconciler doctor` prints the template that matches your gateway. none: the message
  # cannot be rebuilt, so the daemon never sends, and a task names who waits.
  body: '{"schema_version":1,"message_id":"${message_id}","reservation_id":"${reservation_id}","request_id":"${request_id}","activity_id":"${activity_id}","sku_id":"${sku_id}","user_id":"${user_id}","activity_version":${activity_version},"bucket_id":${bucket_id},"reserved_at_ms":${reserved_at_ms}}'
  # User properties of an order message, as the gateway sets them, such as {tenant-id: '${tenant_id}'}.
  # A value is a constant, or has ${name} as in key. A property whose field the hash lacks is omitted.
  properties: {}
  # Activities whose messages have another topic, group, tag or properties than those above, such as
  # [{activities: [10001, 10002], topic: spring, consumer_group: spring-orders, tag: ORDER}].
  # What a route leaves out is as above.
  routes: []
  # How the daemon learns what the order consumer did with a message. remoting: from the group's
  # offsets; behind a proxy, and once POP was seen, by probes. A probe is the same message, sent
  # again. pull: as remoting, but POP that was seen earlier no longer counts. probe: always by
  # probes. pop: never; a person settles those reservations.
  # One of: remoting, pull, probe, pop.
  consumer_protocol: remoting
  # Time that the consumer gets to make an order of a probe, or to fail on it.
  probe_wait: 1m
  # Longest time for which a consumer can hold a message without an answer. After it, a probed
  # reservation is released even if no later buyer has got an order. 0s: never.
  longest_hold: 0s
  # Topic in which a managed service keeps the group's dead letters, beside %DLQ% with the
  # group's name; empty for none.
  dead_letter_topic: ""
  # Producer group that the daemon sends as.
  producer_group: seckill-reconciler
  # Consumer group that the daemon reads as. It commits no offset. Never the order consumer's.
  reader_group: TOOLS_CONSUMER
  # Access key of the brokers' access control; empty for none.
  access_key: ""
  # Secret key that belongs to it.
  # Instead of it, secret_key_file may name a file that holds it.
  # A running daemon follows that file.
  secret_key: ""
  # TLS to name servers and brokers. Their certificates are verified, for reading and for sending.
  tls:
    # Whether to use TLS.
    enabled: false
    # PEM file of the authorities that the server's certificate is checked
    # against; empty for those of the system.
    ca_file: ""
    # PEM file of the client's certificate; empty for none.
    cert_file: ""
    # PEM file of the client certificate's key.
    key_file: ""
    # Name that the server's certificate must carry; empty for the host that
    # was dialled.
    server_name: ""
  # Time to wait for a connection.
  dial_timeout: 1s
  # Time to wait for the answer to one request.
  request_timeout: 3s
  # Time to wait for the answer to one send. After it the outcome is unknown
  # (SEND_UNKNOWN): the message can still be stored later.
  send_timeout: 3s
  # Messages sent per second at most, over all scopes.
  # Taken over by a reload.
  send_rate: 5000
  # Sends under way at once at most.
  send_concurrency: 64
  # The search for a message (the sweep) starts this long before its reservation, since the
  # clocks of Redis and brokers differ. If they differ by more than half of it, the evidence
  # is unknown.
  sweep_margin: 5m
  # Most messages that the sweep remembers, at 8 bytes each. If there are more, the evidence
  # is unknown.
  max_sweep_messages: 8000000

# Sales that the shop's own tool makes in Redis. See docs/operate/scopes.md.
scopes:
  # What happens to a sale that has orders in this database and is not registered.
  # report: it is named in the headline, by doctor and in reports. strict: a comparison
  # of everything is also incomplete. import: the daemon registers it once all its
  # buckets are open and agree. off: nobody looks for such sales.
  # One of: report, strict, import, off.
  discover: report

# Sends the order messages that gateways left unsent.
scanner:
  # Time between the starts of two passes. Passes never overlap.
  every: 500ms
  # Reservations in one page: one round trip to Redis and one to PostgreSQL.
  batch: 256
  # Longest time of one pass; what is left is taken up by the next one.
  pass_limit: 10s
  # Most reservations in one pass, over all scopes.
  pass_items: 20000
  # How long a gateway has to send the message itself.
  # Taken over by a reload.
  send_grace: 3s
  # What becomes of a reservation that expired unsent. resend: it is sent for
  # as long as it takes. release: it is released once its message is proven
  # absent.
  # One of: resend, release.
  # Taken over by a reload.
  unsent: resend
  # How often a broker may refuse a message (too large, illegal) before a task is opened. An
  # unreachable broker does not count.
  # Taken over by a reload.
  max_refusals: 3

# Decides expired reservations: order, another send, or release.
fencer:
  # Time between the starts of two passes. Passes never overlap.
  every: 1s
  # Reservations in one page: one round trip to Redis and one to PostgreSQL.
  batch: 1000
  # Longest time of one pass; what is left is taken up by the next one.
  pass_limit: 30s
  # Most reservations in one pass, over all scopes.
  pass_items: 50000
  # A message counts as absent only this long after the last attempt to send
  # it.
  # Taken over by a reload.
  settle: 10s
  # Pause before looking again at a reservation that the scanner has yet to send.
  # Taken over by a reload.
  recheck: 30s
  # This long after its message was sent, a reservation is looked at, although it
  # has not expired: Redis follows an order or a rejection, and a lost message is
  # sent again, once. 0: nothing is done before the expiry.
  # Taken over by a reload.
  first_look: 30s
  # What becomes of a reservation whose message is proven absent. resend: send
  # it again, at most max_resends times, then release. release: at once.
  # One of: resend, release.
  # Taken over by a reload.
  lost_message: resend
  # Times that a lost message is sent again before the release.
  # Taken over by a reload.
  max_resends: 3
  # What becomes of a reservation whose message is in the dead-letter topic.
  # hold: a task for a person, and release after dead_letter_after. release:
  # at once.
  # One of: hold, release.
  # Taken over by a reload.
  dead_letter: hold
  # How long a dead letter is held, counted from when the broker stored it.
  # Taken over by a reload.
  dead_letter_after: 24h
  # What becomes of a reservation that was to be released but has an order.
  # auto: it becomes ORDER_CREATED. manual: a person confirms it.
  # One of: auto, manual.
  # Taken over by a reload.
  confirm: auto
  # A task is opened if evidence is still missing this long after the expiry.
  # Taken over by a reload.
  escalate_after: 1h
  # First wait before looking again at what cannot be decided; it doubles each
  # time, with jitter.
  # Taken over by a reload.
  backoff_min: 1s
  # Longest such wait.
  # Taken over by a reload.
  backoff_max: 5m
  # Limit on the releases that the daemon infers. If they exceed it, or silent reservations
  # would at their expiry, the bucket's releases halt and the task release_storm opens.
  max_release:
    # Percent of the units that the scope had reserved at the window's start. Above 50, it
    # is also the share of an activity's reservations that may be silent.
    # Taken over by a reload.
    percent: 5
    # Releases that are always allowed, however few units are reserved.
    # Taken over by a reload.
    min: 20
    # The window's length.
    # Taken over by a reload.
    window: 10m

# Puts released units back into stock.
compensator:
  # Time between the starts of two passes. Passes never overlap.
  every: 1s
  # Reservations in one page: one round trip to Redis and one to PostgreSQL.
  batch: 1000
  # Longest time of one pass; what is left is taken up by the next one.
  pass_limit: 10s
  # Most reservations in one pass, over all scopes.
  pass_items: 50000

# Carries out transfers of units between the buckets of a version, and finishes supplies.
transfer:
  # Pause between the starts of two passes. A pass looks at every transfer of
  # the versions that are within their retention.
  every: 2s
  # Longest time of one pass.
  pass_limit: 10s
  # How long units may be between two buckets before reconciliation reports stuck_transfer.
  stuck_after: 1m
  # What to do when a bucket lacks a unit for an order or a transfer, and other buckets have
  # some. auto: a repair moves one. off: wait until one comes free, or is added. A withdrawal
  # draws on every open bucket in either case.
  # One of: off, auto.
  fill_deficit: auto

# Gives sold-out buckets what others have left.
rebalance:
  # Whether the daemon does it. `reconciler rebalance --plan` shows what it would
  # do, --apply does it once.
  enabled: false
  # Time between two checks. A bucket's requests in that time are its demand.
  every: 10s
  # Units that a bucket keeps at least. It always keeps enough for its demand.
  keep: 0
  # Percent of its spare units that a bucket gives at a time.
  share_percent: 50
  # Least units that a bucket gets at a time.
  min_units: 1
  # Most units that are moved in one version at a time.
  max_units: 1000
  # A bucket that took part in a transfer is left alone for so long.
  cool_down: 20s

# Puts the units of cancelled orders on sale again. See docs/operate/returns.md.
returns:
  # Switch this on only if your shop gives its own stock back in the transaction that
  # cancels an order. It needs reconcile.quick and reconcile.repair: auto.
  enabled: false
  # Pause between the starts of two passes.
  every: 5s
  # How long an order must stay cancelled first. A payment in this time keeps its unit.
  grace: 10s
  # Limit on returns. Beyond it a scope's returns halt until a person resolves the task
  # return_storm. The unpaid orders of one rush are all cancelled at about the same time, so
  # the default limit does not apply while the shop's counter agrees with its orders.
  max_return:
    # Percent of the units that the scope had reserved at the window's start.
    # Taken over by a reload.
    percent: 50
    # Returns that are always allowed, however few units are reserved.
    # Taken over by a reload.
    min: 20
    # The window's length.
    # Taken over by a reload.
    window: 10m

# What happens when somebody changes the shop's stock. See docs/operate/supplies.md.
stock:
  # What to do when Redis offers more units than the shop has free. off: open the task
  # offers_too_many. down: take them out of Redis; this needs reconcile.repair: auto. Adding
  # units always takes a person.
  # One of: off, down.
  follow: "off"

# Compares the stock in Redis with the orders in PostgreSQL.
reconcile:
  # Pause between two rounds. A finding counts only if it is the same in a
  # later round.
  settle: 5s
  # Reservations in one page: one round trip to Redis and one to PostgreSQL.
  batch: 1000
  # Most reservations a second that are read one by one; 0: no limit.
  rate: 20000
  # When the daemon compares the numbers of all scopes, and the members of
  # those with drift: six cron fields beginning with the second, or @every and a
  # duration; empty: never. The fields are in UTC, unless CRON_TZ=zone stands before them.
  quick: 0 * * * * *
  # Longest time of such a pass; what was not read by then is incomplete.
  quick_limit: 50s
  # When the daemon compares every reservation and order; written like quick. The default is
  # 03:30 UTC, which is 11:30 in Beijing. For 03:30 there, write
  # "CRON_TZ=Asia/Shanghai 0 30 3 * * *". `reconciler job list` shows the next run in local time.
  deep: 0 30 3 * * *
  # Longest time of such a pass; the next one goes on where it ended.
  deep_limit: 6h
  # What the daemon does about findings that are provably safe to repair. auto: repair them,
  # in mode act. off: only report them.
  # One of: off, auto.
  repair: auto
  # Most repairs of one pass; what is beyond waits for the next one.
  max_repairs: 1000
  # How long reports are kept in PostgreSQL and in report_dir. The daemon then
  # deletes its own consistent quick reports; all others go by a purge. The newest
  # finished one of each mode and selection is kept for comparison. 0: for ever.
  retention: 168h
  # Directory where each report is also written, as JSON and as a page to
  # look at; empty for none. It must exist.
  report_dir: ""

# Who is told when the headline gets worse, a halt begins or a task opens. See docs/operate/calls.md.
notify:
  # Pause between two looks at the headline. A call goes out at the third look that finds a
  # trouble, and the trouble is over after twelve looks without it, or more if it flaps.
  every: 5s
  # A custom robot of a DingTalk group.
  dingtalk:
    # The address that the chat service shows for it, with its token; empty: no calls.
    # Instead of it, url_file may name a file that holds it.
    # A running daemon follows that file.
    url: ""
    # Key of the signature, if the robot's security settings demand one.
    # Instead of it, secret_file may name a file that holds it.
    # A running daemon follows that file.
    secret: ""
  # A custom bot of a Feishu or Lark group.
  feishu:
    # The address that the chat service shows for it, with its token; empty: no calls.
    # Instead of it, url_file may name a file that holds it.
    # A running daemon follows that file.
    url: ""
    # Key of the signature, if the robot's security settings demand one.
    # Instead of it, secret_file may name a file that holds it.
    # A running daemon follows that file.
    secret: ""
  # A robot of a WeCom group.
  wecom:
    # The address that the chat service shows for it, with its token; empty: no calls.
    # Instead of it, url_file may name a file that holds it.
    # A running daemon follows that file.
    url: ""
  # An incoming webhook of Slack.
  slack:
    # The address that the chat service shows for it, with its token; empty: no calls.
    # Instead of it, url_file may name a file that holds it.
    # A running daemon follows that file.
    url: ""
  # Prometheus's Alertmanager, which passes calls on to mail, PagerDuty and others.
  alertmanager:
    # Its address, such as http://alertmanager:9093, with user:password@ if it wants a login;
    # empty: no calls. For a cluster, name every member, with commas between them.
    # Instead of it, url_file may name a file that holds it.
    # A running daemon follows that file.
    url: ""
    # The label "installation" of the alerts, such as production. It must be the same on all
    # instances of one installation. Empty: the database's name and a hash of its identity.
    # Set it if staging runs on a snapshot of production, which has the same identity.
    installation: ""
  # A program of your own. New tasks and halts are posted to it as JSON.
  webhook:
    # Where to post to, http or https; empty: nowhere. Redirects are refused, and
    # no proxy is used.
    # Instead of it, url_file may name a file that holds it.
    # A running daemon follows that file.
    url: ""
    # Key of the signature, of at least 16 characters.
    # Instead of it, secret_file may name a file that holds it.
    # A running daemon follows that file.
    secret: ""
    # opened: each new task and halt. all: also their ends, and changes of the headline.
    # One of: opened, all.
    events: opened
    # Time that one request may take.
    timeout: 5s
    # Pause between two looks for new tasks.
    every: 5s

# Deletes old records. An age of 0 keeps them for ever. In mode observe, claims and
# transfers stay.
purge:
  # When the daemon purges: written like reconcile.quick, so in UTC unless it begins with
  # CRON_TZ=zone; empty: never. Look at `reconciler purge --plan` before you set it.
  schedule: ""
  # Age at which a claim may be deleted. It must exceed the time for which brokers keep
  # messages, retries and dead letters, and for which anybody may replay them: a message
  # that outlives its claim could still make an order. A claim always stays while its order
  # exists, and until its version is CLOSED and past its retention.
  claims_after: 720h
  # How long decided tasks are kept. Open ones stay.
  tasks_after: 2160h
  # How long transfers and supplies are kept after the retention of their version.
  transfers_after: 720h
  # Time since its last run after which a job is forgotten, such as one that
  # this version does not have any more. Paused ones stay.
  jobs_after: 720h
  # How long the numbers behind the console's charts are kept. The daemon deletes older
  # ones by itself once their sale's account is stored, all but each version's newest.
  samples_after: 168h
  # How long the list of buyers who got no order, which has their user ids, is kept after the
  # retention of their sale. 0 keeps it for ever. The numbers of the account stay.
  buyers_after: 0s
  # Rows that are looked at or deleted in one statement.
  batch: 1000

# The lease lets one instance work at a time.
lease:
  # How long a silent instance keeps the lease. An instance that is cut off stops after two
  # thirds of it, so two never work at once.
  ttl: 5s

# The daemon as a process.
run:
  # Time that a stop may take: running passes are told to end and waited for.
  stop_timeout: 20s

# The HTTP server of health, readiness and metrics.
admin:
  # Address to listen on, host:port; empty for no server, port 0 for a free
  # one.
  listen: 127.0.0.1:8642
  # Whether listen may be an address that other machines reach. Health and
  # metrics need no token there, and tokens need tls_cert_file or trusted_proxy.
  allow_remote: false
  # Address at which people open the console, such as https://ops.example.com/seckill, if
  # it is behind a proxy. Links, redirects and cookies follow it. Empty: the listen address.
  public_url: ""
  # Host names that requests may use, beside localhost, IP addresses and the host of
  # public_url. Others are refused, which prevents DNS rebinding.
  allowed_hosts: []
  # Time that one readiness check may take.
  check_timeout: 2s
  # SHA-256 of the token that may read the console and the API, as
  # `reconciler config token` prints it; empty: nobody may.
  read_token_sha256: ""
  # SHA-256 of the token that may change things there too; empty: nobody may.
  change_token_sha256: ""
  # How long a browser stays signed in, on all instances. A new token signs it out.
  session_time: 12h
  # PEM file of the server's certificate; empty for plain HTTP.
  tls_cert_file: ""
  # PEM file of the certificate's key.
  tls_key_file: ""
  # The reverse proxy that ends TLS, and may say who is signed in. See docs/operate/console.md.
  trusted_proxy:
    # Where its connections come from, such as [10.0.3.7, 10.0.4.0/28]. Unencrypted requests
    # from these may carry tokens. With user_header, whoever connects from them can be anybody.
    addresses: []
    # Header in which it names the person, such as X-Forwarded-User; empty: people sign in
    # with a token. The proxy must replace this header and role_header in every request.
    user_header: ""
    # Header with that person's roles or groups, separated by commas, such as X-Forwarded-Groups.
    role_header: ""
    # Roles or groups that may read.
    read_roles: [read]
    # Roles or groups that may change things too.
    change_roles: [change]

# What is written to standard error.
log:
  # Lowest level that is logged.
  # One of: debug, info, warn, error.
  # Taken over by a reload.
  level: info
  # Lines as text or as JSON objects.
  # One of: text, json.
  format: text

# How user ids appear in logs, commands and the console.
observe:
  # Key of the hash that stands for a user id in the log, the commands and the console.
  # Empty: one is drawn once and kept in seckill.user_hash_key.
  # Instead of it, user_hash_key_file may name a file that holds it.
  user_hash_key: ""

# Spans of every job's run and of its calls, for an OpenTelemetry collector.
tracing:
  # Address of an OTLP/HTTP collector, such as http://127.0.0.1:4318; empty
  # for no traces. Without a path, /v1/traces is added.
  # Instead of it, endpoint_file may name a file that holds it.
  endpoint: ""
  # Value of the Authorization header at the collector; empty for none.
  # Instead of it, authorization_file may name a file that holds it.
  authorization: ""
  # Part of the runs that are traced, from 0 to 1.
  sample: 1
  # Longest time of one export.
  timeout: 5s
