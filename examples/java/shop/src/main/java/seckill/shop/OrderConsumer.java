package seckill.shop;

import java.io.IOException;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;
import seckill.contract.Claim;
import seckill.contract.Marks;
import seckill.contract.OrderMessage;
import seckill.contract.Redis;

/** Acknowledges a message once PostgreSQL has decided, for or against its order. */
@Component
@Profile("consumer")
class OrderConsumer {
    private static final Logger log = LoggerFactory.getLogger(OrderConsumer.class);

    private final Orders orders;
    private final Marks marks;

    OrderConsumer(Orders orders, Redis redis) {
        this.orders = orders;
        this.marks = new Marks(redis);
    }

    /** Returns whether to acknowledge the message. */
    boolean handle(String keys, byte[] body) {
        try {
            OrderMessage message = OrderMessage.parse(body);
            mark(message, orders.place(message));
            return true;
        } catch (IOException | RuntimeException e) {
            log.warn("cannot handle {}; it is delivered again: {}", keys, e.toString());
            return false;
        }
    }

    private void mark(OrderMessage message, Claim claim) {
        try {
            if (claim.isOrder()) {
                marks.orderCreated(message, claim.orderId());
            } else {
                marks.rejected(message, claim.outcome().toLowerCase(Locale.ROOT));
            }
        } catch (Redis.Failure e) {
            log.warn("cannot mark {}; the daemon catches up: {}", message, e.getMessage());
        }
    }
}
