# The variables are those that `make up` writes to .run/env.
shop:
  sale:
    # As given to `reconciler sale create`. Its SKUs, versions and buckets are read from Redis.
    activity: "10001"
    # For requests that name no SKU.
    sku: "88001"
    # The shop's key. Set it by SHOP_SALE_SECRET.
    secret: change me
    # To change the key, give all gateways a new one from the next version on, and then roll.
    # new-keys: {2: another key}
    # Either of these sells only this version of the SKU above, with the secret as it is.
    # An imported sale needs that, unless it has these values.
    # version: 1
    # buckets: 1
  # After this time the daemon looks for a reservation's order.
  reservation-ttl: 15m
  # The longest wait for Redis in a rush. It should exceed the time that the stock takes to sell out.
  queue-wait: 5s
  # Connections are renewed within this time, so that they follow a DNS failover.
  redis-connection-life: 50s
  # false leaves the claim to the order table's trigger. That is as safe, but refuses a late message only at the insert.
  claim-first: true
  # These five must be the daemon's.
  key-prefix: ${RECONCILER_REDIS_KEY_PREFIX:seckill:}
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
    hikari:
      # After a failover the pool tests its dead connections one by one.
      validation-timeout: 1000
      data-source-properties:
        # The details of an error would put user ids into the log.
        logServerErrorDetail: false
        # Seconds. The driver would wait forever for a host that has died.
        socketTimeout: 30
  # Cancels a blocked statement before its connection is given up, which would leave it running.
  jdbc.template.query-timeout: 20s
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
    # A dead master sends no redirect, so Lettuce must look for the new one.
    lettuce.cluster.refresh.period: 5s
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
