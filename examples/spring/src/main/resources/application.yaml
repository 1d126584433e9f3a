mall:
  gateway-url: ${GATEWAY_URL}
  gateway-token: ${GATEWAY_TOKEN}
  topic: ${TOPIC}
  group: ${GROUP}

rocketmq.name-server: ${NAME_SERVER}
server.address: 127.0.0.1 # the example has no login

spring:
  datasource.url: ${SHOP_JDBC_URL} # such as jdbc:postgresql://db/shop?user=shop_app; the login creates the tables
  flyway.postgresql.transactional-lock: false # for CREATE INDEX CONCURRENTLY
  http.clients:
    imperative.factory: jdk # it never repeats a POST, which only the app's loop may do
    connect-timeout: 2s
    read-timeout: 15s
