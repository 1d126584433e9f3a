package seckill.shop;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.PushConsumer;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;

/** Sets up RocketMQ's gRPC SDK, which talks to a proxy, as the contract needs it. */
@Configuration(proxyBeanMethods = false)
@Profile("grpc")
class GrpcClients {
    private final ClientServiceProvider sdk = ClientServiceProvider.loadService();
    private final ClientConfiguration proxy;

    GrpcClients(@Value("${shop.grpc.endpoints}") String endpoints, @Value("${shop.grpc.tls}") boolean tls,
            @Value("${shop.grpc.timeout}") Duration timeout) {
        proxy = ClientConfiguration.newBuilder().setEndpoints(endpoints).enableSsl(tls).setRequestTimeout(timeout).build();
    }

    @Bean
    @Profile("gateway")
    Producer producer(Shop.Settings settings) throws ClientException {
        return sdk.newProducerBuilder().setClientConfiguration(proxy).setTopics(settings.topic()).setMaxAttempts(1).build();
    }

    @Bean
    @Profile("gateway")
    Sender sender(Producer producer, Shop.Settings settings) {
        return message -> {
            var builder = sdk.newMessageBuilder().setTopic(settings.topic()).setKeys(message.messageId()).setBody(message.body());
            producer.send((settings.tag().isEmpty() ? builder : builder.setTag(settings.tag())).build());
            return Optional.empty();
        };
    }

    /** Start it before the sale: a new group may skip what the topic already holds. */
    @Bean
    @Profile("consumer")
    PushConsumer subscription(Shop.Settings settings, OrderConsumer orders) throws ClientException {
        return sdk.newPushConsumerBuilder().setClientConfiguration(proxy).setConsumerGroup(settings.consumerGroup())
                .setSubscriptionExpressions(Map.of(settings.topic(), new FilterExpression(settings.tagFilter())))
                .setMessageListener(delivery -> {
                    var body = new byte[delivery.getBody().remaining()];
                    delivery.getBody().get(body);
                    return orders.handle(String.join(" ", delivery.getKeys()), body) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
                }).build();
    }
}
