package seckill.shop;

import java.time.Duration;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Profile;
import seckill.contract.Sale;

/** Starts gateway and order consumer, and sets up their RocketMQ clients as the contract needs them. */
@SpringBootApplication(proxyBeanMethods = false)
@EnableConfigurationProperties(Shop.Settings.class)
public class Shop {
    /** Explained in application.yaml. */
    @ConfigurationProperties("shop")
    record Settings(Sale sale, Duration reservationTtl, boolean claimFirst,
            String nameServers, String topic, String tag, String consumerGroup) {
        Settings {
            nameServers = nameServers.replace(',', ';');
        }
    }

    public static void main(String[] args) {
        SpringApplication.run(Shop.class, args);
    }

    @Bean(initMethod = "start", destroyMethod = "shutdown")
    @Profile("gateway")
    DefaultMQProducer producer(Settings settings) {
        var producer = new DefaultMQProducer("seckill-gateway");
        producer.setNamesrvAddr(settings.nameServers());
        producer.setRetryTimesWhenSendFailed(0); // A retry could store a copy that the daemon does not expect.
        return producer;
    }

    @Bean(initMethod = "start", destroyMethod = "shutdown")
    @Profile("consumer")
    DefaultMQPushConsumer subscription(Settings settings, OrderConsumer listener) throws MQClientException {
        var consumer = new DefaultMQPushConsumer(settings.consumerGroup());
        consumer.setNamesrvAddr(settings.nameServers());
        consumer.setMqClientApiTimeout(30_000); // The start fails if a cold JVM gets no route in this time.
        // A new group must not skip what was sold before its first start.
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(settings.topic(), settings.tag().isEmpty() ? "*" : settings.tag());
        consumer.registerMessageListener(listener);
        return consumer;
    }
}
