package seckill.shop;

import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import seckill.contract.PrefixedRedis;
import seckill.contract.Redis;

/** Starts gateway and order consumer. */
@SpringBootApplication(proxyBeanMethods = false)
@EnableConfigurationProperties(Shop.Settings.class)
public class Shop {
    /** Explained in application.yaml. */
    @ConfigurationProperties("shop")
    record Settings(SaleSettings sale, String keyPrefix, Duration reservationTtl, Duration queueWait, boolean claimFirst,
            String nameServers, String topic, String tag, String consumerGroup) {
        Settings {
            nameServers = nameServers.replace(',', ';');
        }

        String tagFilter() {
            return tag.isEmpty() ? "*" : tag;
        }
    }

    @Bean
    @Primary
    Redis prefixedRedis(SpringRedis redis, Settings settings) {
        return new PrefixedRedis(redis, settings.keyPrefix());
    }

    public static void main(String[] args) {
        SpringApplication.run(Shop.class, args);
    }
}
