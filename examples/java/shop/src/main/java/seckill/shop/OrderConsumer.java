package seckill.shop;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyContext;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.message.MessageExt;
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
class OrderConsumer implements MessageListenerConcurrently {
    private static final Logger log = LoggerFactory.getLogger(OrderConsumer.class);

    private final Orders orders;
    private final Marks marks;

    OrderConsumer(Orders orders, Redis redis) {
        this.orders = orders;
        this.marks = new Marks(redis);
    }

    @Override
    public ConsumeConcurrentlyStatus consumeMessage(List<MessageExt> deliveries, ConsumeConcurrentlyContext context) {
        for (MessageExt delivery : deliveries) {
            try {
                OrderMessage message = OrderMessage.parse(delivery.getBody());
                mark(message, orders.place(message));
            } catch (IOException | RuntimeException e) {
                log.warn("cannot handle {}; it is delivered again: {}", delivery.getKeys(), e.toString());
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
        }
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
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
