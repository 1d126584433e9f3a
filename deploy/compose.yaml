# A local trial of the reconciler and the services it needs. No test has run its images.
#
#   docker compose -f deploy/compose.yaml run --rm --build --no-deps reconciler config token
#   export RECONCILER_ADMIN_CHANGE_TOKEN_SHA256=…            # the hash that it printed
#   docker compose -f deploy/compose.yaml up --build --wait
#   docker compose -f deploy/compose.yaml run --rm reconciler status
#
# The console is at http://127.0.0.1:8642; sign in with the token itself.
# Without a token everything runs, but nobody can sign in.
#
# The gateway service is optional, and listens at http://127.0.0.1:8644. It needs a token of its own:
#
#   export RECONCILER_GATEWAY_TOKEN_SHA256=…                 # the hash from another `config token`
#   RECONCILER_MODE=act docker compose -f deploy/compose.yaml --profile gateway up --build --wait
#
# Ports are published on loopback only. Do not use it in production: its
# passwords are public, nothing is replicated, and the daemon connects as the database owner.
name: seckill

x-reconciler: &reconciler
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  environment: &settings
    RECONCILER_MODE: ${RECONCILER_MODE:-observe}
    RECONCILER_REDIS_ADDRS: redis:6379
    RECONCILER_POSTGRES_URL: postgres://seckill:seckill@postgres:5432/seckill?sslmode=disable
    RECONCILER_ROCKETMQ_NAME_SERVERS: namesrv:9876
    RECONCILER_ROCKETMQ_TOPIC: seckill-order
    RECONCILER_ROCKETMQ_CONSUMER_GROUP: seckill-order-consumer
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-rocketmq: &rocketmq
  image: apache/rocketmq:5.3.2

services:
  reconciler:
    <<: *reconciler
    environment:
      <<: *settings
      RECONCILER_ADMIN_CHANGE_TOKEN_SHA256: ${RECONCILER_ADMIN_CHANGE_TOKEN_SHA256:-}
    # Token sign-in on a non-loopback address needs TLS, so the daemon listens on
    # loopback only. The console service shares its network namespace and forwards to it.
    ports: ["127.0.0.1:8642:8643"]
    restart: unless-stopped
    stop_grace_period: 45s # run.stop_timeout plus cleanup
    depends_on:
      redis: {condition: service_healthy}
      migrate: {condition: service_completed_successfully}
      topics: {condition: service_completed_successfully}

  # Forwards the published port to the daemon's loopback address.
  console:
    image: alpine/socat:1.8.0.3
    command: ["TCP-LISTEN:8643,fork,reuseaddr", "TCP:127.0.0.1:8642"]
    network_mode: service:reconciler
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped

  # It has none of the daemon's logins.
  gateway:
    <<: *reconciler
    profiles: [gateway]
    command: [gateway]
    environment:
      RECONCILER_REDIS_ADDRS: redis:6379
      RECONCILER_ROCKETMQ_NAME_SERVERS: namesrv:9876
      RECONCILER_ROCKETMQ_TOPIC: seckill-order
      RECONCILER_GATEWAY_LISTEN: ":8644"
      RECONCILER_GATEWAY_METRICS_LISTEN: ":8645"
      RECONCILER_GATEWAY_ALLOW_PLAIN_HTTP: "true"
      RECONCILER_GATEWAY_KEY: change me
      RECONCILER_GATEWAY_TOKEN_SHA256: ${RECONCILER_GATEWAY_TOKEN_SHA256:-}
      RECONCILER_GATEWAY_POSTGRES_URL: postgres://gateway:gateway@postgres:5432/seckill?sslmode=disable
    ports: ["127.0.0.1:8644:8644", "127.0.0.1:8645:8645"]
    restart: unless-stopped
    stop_grace_period: 30s # gateway.shutdown_delay plus run.stop_timeout
    depends_on:
      redis: {condition: service_healthy}
      gateway-login: {condition: service_completed_successfully}
      topics: {condition: service_completed_successfully}

  # Creates the login for the gateway's lookups. On later runs CREATE fails, and psql goes on to the grants.
  gateway-login:
    image: postgres:17
    profiles: [gateway]
    command:
      - psql
      - postgres://seckill:seckill@postgres:5432/seckill
      - --command=CREATE ROLE gateway LOGIN PASSWORD 'gateway'
      - --command=GRANT USAGE ON SCHEMA seckill TO gateway; GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO gateway
    depends_on:
      migrate: {condition: service_completed_successfully}

  # Creates the seckill schema and the reference shop's schema, shop.
  migrate:
    <<: *reconciler
    command: [migrate, up, --with-reference]
    depends_on:
      postgres: {condition: service_healthy}

  redis:
    image: redis:8
    command: [redis-server, --appendonly, "yes", --maxmemory-policy, noeviction]
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["redis:/data"]
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 2s
      timeout: 2s
      retries: 30

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: seckill
      POSTGRES_PASSWORD: seckill
      POSTGRES_DB: seckill
    ports: ["127.0.0.1:5432:5432"]
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      # Check over TCP, which the temporary server that initializes the volume does not listen on.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, seckill, -d, seckill]
      interval: 2s
      timeout: 2s
      retries: 30

  namesrv:
    <<: *rocketmq
    command: [sh, mqnamesrv]
    environment: {JAVA_OPT_EXT: -Xms128m -Xmx128m -Xmn64m}
    healthcheck: &answers
      test: [CMD-SHELL, "bash -c '</dev/tcp/127.0.0.1/9876'"]
      interval: 2s
      timeout: 2s
      retries: 60

  broker:
    <<: *rocketmq
    command: [sh, mqbroker, -n, "namesrv:9876", -c, /etc/rocketmq/broker.conf]
    environment: {JAVA_OPT_EXT: -Xms512m -Xmx512m -Xmn256m}
    configs: [{source: broker, target: /etc/rocketmq/broker.conf}]
    healthcheck:
      <<: *answers
      test: [CMD-SHELL, "bash -c '</dev/tcp/127.0.0.1/10911'"]
    depends_on:
      namesrv: {condition: service_healthy}

  # Creates the order topic and the consumer group.
  topics:
    <<: *rocketmq
    command:
      - sh
      - -ec
      - |
        sh mqadmin updateTopic -n namesrv:9876 -b broker:10911 -t seckill-order -r 8 -w 8
        sh mqadmin updateSubGroup -n namesrv:9876 -b broker:10911 -g seckill-order-consumer
    depends_on:
      broker: {condition: service_healthy}

configs:
  broker:
    content: |
      brokerClusterName=DefaultCluster
      brokerName=broker-0
      brokerId=0
      brokerIP1=broker
      listenPort=10911
      brokerRole=ASYNC_MASTER
      flushDiskType=ASYNC_FLUSH
      messageIndexSafe=true
      autoCreateTopicEnable=false

volumes:
  redis:
  postgres:
