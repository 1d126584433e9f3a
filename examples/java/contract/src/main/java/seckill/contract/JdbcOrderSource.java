package seckill.contract;

import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;

/** Reads claims and orders. The login needs SELECT on seckill.reservation_claim and seckill.order_evidence. */
public final class JdbcOrderSource implements OrderSource {
    private static final System.Logger LOG = System.getLogger(JdbcOrderSource.class.getName());
    private static final String INSUFFICIENT_PRIVILEGE = "42501";
    /** One statement, so that a claim and its order are seen together. */
    private static final String QUERY = """
            SELECT coalesce(c.reservation_id, o.reservation_id), c.outcome, o.active, c.reason, o.status_unknown
            FROM (SELECT reservation_id, outcome, reason FROM seckill.reservation_claim
                  WHERE reservation_id = ANY (?)) AS c
            FULL JOIN (SELECT reservation_id, bool_or(active) AS active, bool_or(active IS NULL) AS status_unknown
                       FROM seckill.order_evidence WHERE reservation_id = ANY (?) GROUP BY reservation_id) AS o
                ON o.reservation_id COLLATE "C" = c.reservation_id""";
    private static final String EXPIRED_QUERY =
            "SELECT 1 FROM seckill.sku_versions(?, ?) WHERE version = ? AND retention_until <= now()";

    private final BoundedQueries queries;
    private volatile boolean denied;

    /** Connects at the first lookup. Queries run on threads of their own, so the source must lead to the primary. */
    public JdbcOrderSource(DataSource database) {
        this.queries = new BoundedQueries(database);
    }

    @Override
    public Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure {
        if (denied) {
            return Map.of();
        }
        try {
            return queries.run(QUERY, statement -> readOutcomes(statement, reservationIds));
        } catch (SQLException e) {
            if (!INSUFFICIENT_PRIVILEGE.equals(e.getSQLState())) {
                throw new Redis.Failure("cannot read orders in PostgreSQL: " + e.getMessage());
            }
            // Otherwise a login that was set up for the consumer alone would leave every lookup busy.
            denied = true;
            LOG.log(System.Logger.Level.WARNING, "lookups use only Redis, and miss orders that it has lost: grant "
                    + "SELECT on seckill.reservation_claim and seckill.order_evidence, and restart the gateway");
            return Map.of();
        }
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

    private static Map<String, String> readOutcomes(PreparedStatement statement, List<String> reservationIds)
            throws SQLException, Redis.Failure {
        var ids = statement.getConnection().createArrayOf("text", reservationIds.toArray());
        statement.setArray(1, ids);
        statement.setArray(2, ids);
        try (ResultSet rows = statement.executeQuery()) {
            Map<String, String> outcomes = new HashMap<>();
            while (rows.next()) {
                outcomes.put(rows.getString(1), outcome(rows));
            }
            return outcomes;
        }
    }

    private static String outcome(ResultSet row) throws SQLException, Redis.Failure {
        Boolean active = row.getObject(3, Boolean.class);
        if (Boolean.TRUE.equals(active)) {
            return "ORDER_CREATED";
        }
        if (row.getBoolean(5)) {
            throw new Redis.Failure("the order of reservation " + row.getString(1) + " has no known status");
        }
        if (active != null) {
            return "ORDER_CANCELLED";
        }
        if (List.of("FENCED", "REJECTED").contains(String.valueOf(row.getString(2)))) {
            return Reservations.ROLLED_BACK.equals(row.getString(4)) ? "ORDER_CANCELLED" : "RELEASING";
        }
        throw new Redis.Failure("the order of reservation " + row.getString(1) + " is missing");
    }
}
