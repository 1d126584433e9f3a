package mall;

import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.dao.DataAccessException;
import org.springframework.stereotype.Component;

/** Returning acknowledges the message, and throwing retries it. */
@Component
@RocketMQMessageListener(topic = "${mall.topic}", consumerGroup = "${mall.group}", consumeThreadNumber = 8)
class OrderListener implements RocketMQListener<MessageExt> {
    private static final Logger LOG = LoggerFactory.getLogger(OrderListener.class);

    private final OrderMapper orders;

    OrderListener(OrderMapper orders) {
        this.orders = orders;
    }

    @Override
    public void onMessage(MessageExt message) {
        try {
            String result = orders.placeOrder(new String(message.getBody(), StandardCharsets.UTF_8));
            LOG.info("message {}: {}", message.getKeys(), result);
        } catch (DataAccessException e) {
            if (e.getMostSpecificCause() instanceof SQLException cause) {
                // The exception is logged, and PostgreSQL's own text can quote a user id.
                throw new IllegalStateException("the order failed with SQLSTATE " + cause.getSQLState());
            }
            throw e;
        }
    }
}
