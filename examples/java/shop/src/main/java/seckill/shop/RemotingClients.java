package seckill.shop;

import java.io.IOException;
import java.util.Optional;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;

/** Sets up RocketMQ's classic client as the contract needs it. */
@Configuration(proxyBeanMethods = false)
@Profile("!grpc")
class RemotingClients {
    @Bean(initMethod = "start", destroyMethod = "shutdown")
    @Profile("gateway")
    DefaultMQProducer producer(Shop.Settings settings) {
        var producer = new DefaultMQProducer("seckill-gateway");
        producer.setNamesrvAddr(settings.nameServers());
        producer.setRetryTimesWhenSendFailed(0);
        return producer;
    }

    @Bean
    @Profile("gateway")
    Sender sender(DefaultMQProducer producer, Shop.Settings settings) {
        return message -> {
            var sent = producer.send(new Message(settings.topic(), settings.tag(), message.messageId(), message.body()));
            if (sent.getSendStatus() != SendStatus.SEND_OK) {
                throw new IOException("the broker answered " + sent.getSendStatus());
            }
            var queue = sent.getMessageQueue();
            return Optional.of(new Sender.Position(
                    queue.getBrokerName(), queue.getQueueId(), sent.getQueueOffset(), sent.getOffsetMsgId()));
        };
    }

    @Bean(initMethod = "start", destroyMethod = "shutdown")
    @Profile("consumer")
    DefaultMQPushConsumer subscription(Shop.Settings settings, OrderConsumer orders) throws MQClientException {
        var consumer = new DefaultMQPushConsumer(settings.consumerGroup());
        consumer.setNamesrvAddr(settings.nameServers());
        consumer.setMqClientApiTimeout(30_000); // The start fails if a cold JVM gets no route in this time.
        // A new group must not skip what was sold before its first start.
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(settings.topic(), settings.tagFilter());
        consumer.registerMessageListener((MessageListenerConcurrently) (deliveries, context) ->
                deliveries.stream().allMatch(delivery -> orders.handle(delivery.getKeys(), delivery.getBody()))
                        ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS
                        : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        return consumer;
    }
}
