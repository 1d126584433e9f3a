package mall;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** A shop that buys through the gateway service, and orders through seckill.place_order. */
@SpringBootApplication
public class Mall {
    /** Starts the backend and the consumer. */
    public static void main(String[] args) {
        SpringApplication.run(Mall.class, args);
    }
}
