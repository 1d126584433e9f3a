# The settings of `reconciler consume`, with their defaults. A change needs a restart.
# docs/reference/settings.md explains the format and the variables' names.
# Keep the consumer section and RECONCILER_CONSUMER_*
# away from the daemon, which must not have a login that writes orders.

# The built-in order consumer, `reconciler consume`. See docs/reference/consumer.md.
consumer:
  # Connection string of your own login that inserts orders. Required. The login needs the
  # role seckill_consumer. A pooler in transaction mode works. Once the shop's time zone
  # is named, it replaces the zone of this login.
  # To read it from a file, set postgres_url_file instead.
  postgres_url: ""
  # Your SQL function that creates an order from a jsonb message. Add its schema if that is
  # not on the login's search path.
  function: create_order
  # Maximum concurrent orders, each on its own connection. Health checks use one more.
  connections: 8
  # Address for metrics and health checks, host:port; empty for none. It serves plain HTTP and
  # needs no token.
  metrics_listen: 127.0.0.1:8648

# The sections below are described from the daemon's point of view. Give them the daemon's values,
# except for the login.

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
  # Body of an order message, as the gateway sends it: JSON, with ${name} as in key.
  # `reconciler doctor` prints the template that matches your gateway. none: the message
  # cannot be rebuilt, so the daemon never sends, and a task lists the waiting buyers.
  body: '{"schema_version":1,"message_id":"${message_id}","reservation_id":"${reservation_id}","request_id":"${request_id}","activity_id":"${activity_id}","sku_id":"${sku_id}","user_id":"${user_id}","activity_version":${activity_version},"bucket_id":${bucket_id},"reserved_at_ms":${reserved_at_ms}}'
  # Per-activity overrides of the topic, group, tag or properties, such as [{activities:
  # [10001, 10002], topic: spring, consumer_group: spring-orders, tag: ORDER}]. Omitted
  # fields default to the settings above.
  routes: []
  # Instance id of a managed service that expects it in every request (namespaceV2 in Java's
  # client); empty for none. It is not added to the names of topics and groups.
  namespace: ""
  # Access key for the brokers' ACL; empty for none.
  access_key: ""
  # Secret key for that access key.
  # To read it from a file, set secret_key_file instead.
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

# Logging to standard error.
log:
  # Minimum log level.
  # One of: debug, info, warn, error.
  level: info
  # Log line format.
  # One of: text, json.
  format: text
