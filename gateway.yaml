# The settings of `reconciler gateway`, with their defaults. docs/reference/settings.md explains the
# format and the variables' names. Keep the gateway section and RECONCILER_GATEWAY_* away from the daemon,
# which does not need the gateway's secrets.

# The gateway service, `reconciler gateway`. See docs/reference/gateway.md.
gateway:
  # Address of the API, host:port. The service trusts the user ids that it is given, so only
  # your backend may reach it.
  listen: 127.0.0.1:8644
  # Whether listen may be reachable from other machines without TLS. Set it only on a private
  # network, in a service mesh or behind a proxy that terminates TLS.
  allow_plain_http: false
  # PEM file of the API's certificate; empty for plain HTTP. A renewal needs no restart.
  tls_cert_file: ""
  # PEM file of the certificate's key.
  tls_key_file: ""
  # Address for metrics and health checks, host:port; empty for none. It serves plain HTTP and
  # needs no token.
  metrics_listen: 127.0.0.1:8645
  # SHA-256 of the backend's bearer token, as printed by `reconciler config token`. Required.
  # List two during a rotation.
  # Reloadable.
  token_sha256: []
  # Secret key from which reservation ids are derived. Required. All gateways need the same
  # one. To change it, use new_keys. Keys are used byte for byte: only a file's byte order
  # mark and final line breaks, and the whitespace around a line of new_keys, are removed.
  # So an environment variable that ends in a line break gives a different key. The service
  # warns of such mistakes at its start. Correct them on all instances, between sales.
  # To read it from a file, set key_file instead.
  key: ""
  # Keys that replace gateway.key for one activity from a version on, one
  # ACTIVITY:VERSION:KEY per line. Deploy a new key to all gateways before you roll to that
  # version.
  # To read it from a file, set new_keys_file instead.
  new_keys: ""
  # Connection string of a login that reads the orders on PostgreSQL's primary. Required. The
  # service also starts and sells while PostgreSQL is down.
  # To read it from a file, set postgres_url_file instead.
  # A running gateway picks up changes to that file.
  postgres_url: ""
  # Time until a reservation expires, and the daemon decides it.
  reservation_ttl: 15m
  # How long a purchase may wait for its turn before it gets SYSTEM_BUSY. It should exceed the
  # time that the stock takes to sell out.
  queue_wait: 5s
  # Timeout for one attempt to reserve; 0s for 250ms. Raise it if a round trip to Redis takes
  # more than half of that, or if Redis's host is short of CPU.
  redis_timeout: 0s
  # Maximum open connections to the API. At the limit, a new connection replaces an idle
  # connection, or is closed. If the process may not open enough files, the service lowers
  # this limit, and logs how many files it needs.
  max_connections: 10000
  # Maximum concurrent requests to RocketMQ. One request can carry up to 32 messages.
  # Messages above 4 KiB, and all messages through a proxy, are sent singly.
  # rocketmq.send_rate and rocketmq.send_concurrency do not apply.
  send_concurrency: 64
  # Messages that may wait for a send. While the queue is full and the broker is healthy,
  # purchases wait before they reserve, for at most half of queue_wait.
  send_queue: 512
  # How long the service keeps accepting requests after SIGTERM, while it reports not ready.
  # Set it to the time that your load balancer needs to notice.
  shutdown_delay: 2s

# The sections below are described from the daemon's point of view. Give them the daemon's values,
# except for the logins: the gateway needs only the Redis user seckill-gateway and the permission to send.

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
  # A running gateway picks up changes to that file.
  password: ""
  # Settings for sentinel mode.
  sentinel:
    # Master name, as configured in the sentinels.
    master: ""
    # ACL user for the sentinels; empty for the default user.
    username: ""
    # Password for the sentinels.
    # To read it from a file, set password_file instead.
    # A running gateway picks up changes to that file.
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

# The brokers between the gateway and the order consumer.
rocketmq:
  # Name servers, or the remoting ports of proxies, each host:port.
  name_servers: [127.0.0.1:9876]
  # Topic of the order messages. Must match the gateway's.
  topic: seckill-order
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
  # Producer group that the daemon uses to send.
  producer_group: seckill-reconciler
  # Instance id of a managed service that expects it in every request (namespaceV2 in Java's
  # client); empty for none. It is not added to the names of topics and groups.
  namespace: ""
  # Access key for the brokers' ACL; empty for none.
  access_key: ""
  # Secret key for that access key.
  # To read it from a file, set secret_key_file instead.
  # A running gateway picks up changes to that file.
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
  # Timeout for one send. After a timeout the outcome is unknown (SEND_UNKNOWN): the message
  # may still be stored later.
  send_timeout: 3s

# Sends the order messages that gateways left unsent.
scanner:
  # How long a gateway has to send the message itself.
  send_grace: 3s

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
  # generated once and stored in seckill.user_hash_key. The gateway service cannot read that
  # key, so it derives its own from gateway.key.
  # To read it from a file, set user_hash_key_file instead.
  user_hash_key: ""
