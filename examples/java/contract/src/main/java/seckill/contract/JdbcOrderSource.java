package seckill.contract;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.sql.DataSource;

/**
 * Reads claims, orders and the registry. The login needs SELECT on seckill.reservation_claim and
 * seckill.order_evidence. Share one instance among all activities, because it holds the limits on queries.
 */
public final class JdbcOrderSource implements OrderSource {
    /** With the other queries, fewer than a default pool has, so that a crowd leaves connections to the consumer. */
    private static final int MAX_QUERIES = 4;
    private static final String EXPIRED_QUERY =
            "SELECT 1 FROM seckill.sku_versions(?, ?) WHERE version = ? AND retention_until <= now()";

    private final JdbcOrders orders = new JdbcOrders();
    private final BoundedQueries queries;
    private final Registry registry;
    private final OrderChecks checks;

    /** Connects at the first lookup. Queries run on threads of their own, so the source must lead to the primary. */
    public JdbcOrderSource(DataSource database) {
        this.queries = new BoundedQueries(database, MAX_QUERIES);
        this.registry = new JdbcRegistry(database, orders);
        this.checks = new OrderChecks(database);
    }

    @Override
    public Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure {
        try {
            return orders.denied() ? Map.of()
                    : JdbcOrders.outcomes(orders.read(queries, reservationIds), reservationIds);
        } catch (Redis.Failure e) {
            if (orders.denied()) { // A login that was set up for the consumer alone must not leave every lookup busy.
                return Map.of();
            }
            throw e;
        }
    }

    @Override
    public String check(String reservationId, String shown) {
        return checks.check(reservationId, shown);
    }

    @Override
    public boolean expired(Sale sale) throws Redis.Failure {
        try {
            return queries.run(EXPIRED_QUERY, statement -> {
                statement.setString(1, sale.activity());
                statement.setString(2, sale.sku());
                statement.setLong(3, sale.version());
                try (ResultSet rows = statement.executeQuery()) {
                    return rows.next();
                }
            });
        } catch (SQLException e) {
            throw new Redis.Failure(sale + " is missing in Redis, and its retention is unknown: " + e.getMessage());
        }
    }

    /** Empty for a login that cannot read orders: a buyer whom it refused might have one. */
    @Override
    public Optional<Registry> registry() {
        return orders.denied() ? Optional.empty() : Optional.of(registry);
    }
}
