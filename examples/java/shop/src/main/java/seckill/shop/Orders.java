package seckill.shop;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Profile;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;
import seckill.contract.Claim;
import seckill.contract.OrderMessage;

/** The order's transaction, on the tables of the reference shop. */
@Component
@Profile("consumer")
class Orders {
    private static final Logger log = LoggerFactory.getLogger(Orders.class);
    private static final String UNIQUE_VIOLATION = "23505";

    private static class OutOfStock extends RuntimeException {}

    private final JdbcTemplate jdbc;
    private final TransactionTemplate transaction;
    private final boolean claimFirst;

    Orders(JdbcTemplate jdbc, TransactionTemplate transaction, Shop.Settings settings) {
        this.jdbc = jdbc;
        this.transaction = transaction;
        this.claimFirst = settings.claimFirst();
    }

    /** Creates the order at most once, and returns the committed claim. After an exception, try again. */
    Claim place(OrderMessage message) {
        try {
            return transaction.execute(status -> create(message));
        } catch (OutOfStock e) {
            return reject(message, "out_of_stock");
        } catch (DataAccessException | TransactionException e) { // The latter comes from the commit.
            String state = e.getCause() instanceof SQLException cause ? String.valueOf(cause.getSQLState()) : "";
            return switch (state) {
                case UNIQUE_VIOLATION -> resolveConflict(message, e);
                // The trigger found an earlier claim. Rejecting changes nothing then, and returns that claim.
                case Claim.EXCLUDED, Claim.OTHER_ORDER -> reject(message, state);
                case Claim.SALE_IS_FULL -> reject(message, Claim.REASON_SALE_IS_FULL);
                case Claim.RESERVATION_FIXED -> throw new IllegalStateException("never change a reservation_id", e);
                default -> throw e;
            };
        }
    }

    private Claim create(OrderMessage message) {
        String orderId = UUID.randomUUID().toString();
        if (claimFirst) {
            Claim claim = jdbc.execute((Connection connection) -> Claim.forOrder(connection, message, orderId));
            if (!claim.won()) {
                return claim;
            }
        }
        jdbc.update("""
                INSERT INTO shop.orders
                    (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
                VALUES (?, ?, ?, ?, ?, ?, ?, ?)""",
                orderId, message.reservationId(), message.requestId(), message.activityId(), message.skuId(),
                message.activityVersion(), message.bucketId(), message.userId());
        // All consumers share the stock's row, so it is locked last.
        int deducted = jdbc.update("""
                UPDATE shop.stock SET sold = sold + 1
                WHERE activity_id = ? AND sku_id = ? AND activity_version = ? AND sold < total""",
                message.activityId(), message.skuId(), message.activityVersion());
        if (deducted == 0) {
            throw whyNotDeducted(message);
        }
        return new Claim("ORDER", orderId, true);
    }

    /** Tells zero stock from a missing row, which the shop can still add. A refusal would be permanent. */
    private RuntimeException whyNotDeducted(OrderMessage message) {
        boolean soldOut = jdbc.queryForObject("""
                SELECT EXISTS (SELECT FROM shop.stock
                    WHERE activity_id = ? AND sku_id = ? AND activity_version = ? AND sold >= total)""",
                Boolean.class, message.activityId(), message.skuId(), message.activityVersion());
        if (soldOut) {
            return new OutOfStock();
        }
        return new IllegalStateException("SKU " + message.skuId() + " has no stock row, or was just restocked");
    }

    /**
     * Decides from the orders what a unique violation means. The index name in the error cannot tell: a duplicate
     * violates several indexes, and a partitioned table reports the partition's.
     */
    private Claim resolveConflict(OrderMessage message, RuntimeException violation) {
        List<String> existing = jdbc.queryForList(
                "SELECT order_id FROM shop.orders WHERE reservation_id = ?", String.class, message.reservationId());
        if (!existing.isEmpty()) {
            return new Claim("ORDER", existing.get(0), false);
        }

        boolean buyerHasOrder = jdbc.queryForObject("""
                SELECT EXISTS (SELECT FROM shop.orders
                    WHERE activity_id = ? AND sku_id = ? AND user_id = ? AND status <> 'CANCELLED')""",
                Boolean.class, message.activityId(), message.skuId(), message.userId());
        if (buyerHasOrder) {
            return reject(message, "user_has_order");
        }
        throw violation; // Not the buyer's fault: a stale id sequence, for example.
    }

    private Claim reject(OrderMessage message, String reason) {
        Claim claim = jdbc.execute((Connection connection) -> Claim.reject(connection, message, reason));
        log.info("no new order for {}: {}, claim {}", message, reason, claim.outcome());
        return claim;
    }
}
