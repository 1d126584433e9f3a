# The variables are those that `make up` writes to .run/env.
shop:
  # As given to `reconciler scope create`. Set the secret by SHOP_SALE_SECRET.
  sale:
    activity: "10001"
    sku: "88001"
    version: 1
    buckets: 1
    secret: change me
  # After this time the daemon looks for a reservation's order.
  reservation-ttl: 15m
  # The longest wait for Redis in a rush. It should exceed the time that the stock takes to sell out.
  queue-wait: 5s
  # Connections are renewed within this time, so that they follow a DNS failover.
  redis-connection-life: 50s
  # false leaves the claim to the order table's trigger. That is as safe, but refuses a late message only at the insert.
  claim-first: true
  # These four must be the daemon's.
  name-servers: ${RECONCILER_ROCKETMQ_NAME_SERVERS}
  topic: ${RECONCILER_ROCKETMQ_TOPIC}
  tag: ${RECONCILER_ROCKETMQ_TAG:}
  consumer-group: ${RECONCILER_ROCKETMQ_CONSUMER_GROUP}

# Renewing a connection is routine.
logging.level.io.lettuce.core.protocol: warn

server:
  address: 127.0.0.1
  port: 8643

spring:
  profiles.default: gateway,consumer
  main.banner-mode: "off"
  datasource:
    url: ${SHOP_JDBC_URL}
    # The details of an error would put user ids into the log.
    hikari.data-source-properties.logServerErrorDetail: false
  data.redis:
    # Lettuce would wait for a minute.
    timeout: 500ms
    connect-timeout: 2s
    repositories.enabled: false
---
spring:
  config.activate.on-profile: "!cluster"
  data.redis.url: redis://${RECONCILER_REDIS_ADDRS}
---
spring:
  config.activate.on-profile: cluster
  data.redis:
    cluster.nodes: ${RECONCILER_REDIS_ADDRS}
    # Without this, Lettuce does not find the new master after a failover.
    lettuce.cluster.refresh: {adaptive: true, period: 5s}
---
spring:
  config.activate.on-profile: grpc
shop.grpc:
  # The proxy's gRPC port. The daemon needs its remoting port instead.
  endpoints: ${SHOP_GRPC_ENDPOINTS}
  tls: false
  timeout: 10s
---
spring:
  config.activate.on-profile: "!gateway"
  main.web-application-type: none
