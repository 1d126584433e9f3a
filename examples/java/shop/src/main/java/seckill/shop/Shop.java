package seckill.shop;

import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import seckill.contract.Sale;

/** Starts gateway and order consumer. */
@SpringBootApplication(proxyBeanMethods = false)
@EnableConfigurationProperties(Shop.Settings.class)
public class Shop {
    /** Explained in application.yaml. */
    @ConfigurationProperties("shop")
    record Settings(Sale sale, Duration reservationTtl, Duration queueWait, boolean claimFirst,
            String nameServers, String topic, String tag, String consumerGroup) {
        Settings {
            nameServers = nameServers.replace(',', ';');
        }

        String tagFilter() {
            return tag.isEmpty() ? "*" : tag;
        }
    }

    public static void main(String[] args) {
        SpringApplication.run(Shop.class, args);
    }
}
