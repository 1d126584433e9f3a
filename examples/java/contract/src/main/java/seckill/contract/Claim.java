package seckill.contract;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;

/**
 * The row in PostgreSQL that decides between a reservation's order and its release.
 *
 * @param outcome ORDER, REJECTED or FENCED
 * @param won this transaction made the claim, and must create the order or roll back
 */
public record Claim(String outcome, String orderId, boolean won) {
    /** SQLSTATE of an order whose reservation is fenced or rejected. */
    public static final String EXCLUDED = "SK001";
    /** SQLSTATE of an order whose reservation has another order. */
    public static final String OTHER_ORDER = "SK002";
    /** SQLSTATE of an update that changes an order's reservation. */
    public static final String RESERVATION_FIXED = "SK003";
    /** SQLSTATE of the commit of an order whose sale is full. Reject it with {@link #REASON_SALE_IS_FULL}. */
    public static final String SALE_IS_FULL = "SK004";
    /** The reason that makes the daemon repair Redis's stock at once. */
    public static final String REASON_SALE_IS_FULL = "sale_is_full";

    public boolean isOrder() {
        return outcome.equals("ORDER");
    }

    /** Claims the reservation for an order, and returns the claim in force. */
    public static Claim forOrder(Connection transaction, OrderMessage message, String orderId) throws SQLException {
        if (transaction.getAutoCommit()) {
            throw new IllegalStateException("claim inside the order's transaction, or the claim may outlive the order");
        }
        return claim(transaction, message, orderId);
    }

    /** Refuses the order for good, after the rollback. Returns the claim in force: an earlier order stands. */
    public static Claim reject(Connection connection, OrderMessage message, String reason) throws SQLException {
        Claim claim = query(connection, "SELECT seckill.reject_reservation(?, ?, ?), NULL, false",
                message.reservationId(), reason, message.scope().tag());
        return claim.isOrder() ? claim(connection, message, null) : claim;
    }

    private static Claim claim(Connection connection, OrderMessage message, String orderId) throws SQLException {
        return query(connection, "SELECT outcome, order_id, won FROM seckill.claim_reservation(?, ?, ?, ?)",
                message.reservationId(), orderId, message.scope().tag(), message.userId());
    }

    private static Claim query(Connection connection, String sql, String... arguments) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            for (int i = 0; i < arguments.length; i++) {
                statement.setString(i + 1, arguments[i]);
            }
            try (ResultSet row = statement.executeQuery()) {
                row.next();
                return new Claim(row.getString(1), row.getString(2), row.getBoolean(3));
            }
        }
    }
}
