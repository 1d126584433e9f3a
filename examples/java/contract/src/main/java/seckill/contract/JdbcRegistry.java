package seckill.contract;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;

/** Shares at most 20 queries per second among all buyers, SKUs and activities. */
final class JdbcRegistry implements Registry {
    private static final long QUERY_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(55);
    /** Separate from those of ordinary lookups, which made-up SKUs must not delay. */
    private static final int MAX_QUERIES = 2;
    /** An unregistered SKU has one row without a version. A standby returns no rows. */
    private static final String QUERY = """
            SELECT activity_id, sku_id, version, buckets, expired, drained_buckets FROM seckill.sale_versions(?, ?)""";
    /** For a standby. */
    private static final String FALLBACK_QUERY = """
            SELECT activity, sku, version, buckets, retention_until <= now(), '{}'::bigint[]
            FROM unnest(?, ?) AS asked (activity, sku), seckill.sku_versions(activity, sku) ORDER BY version DESC""";

    private record Sku(String activity, String id) { }

    private final BoundedQueries queries;
    private final SharedReads<Sku, Registration> registrations = new SharedReads<>(this::awaitTurn, this::read);
    private final SharedReads<String, Finding> findings;
    private long lastTurn = System.nanoTime() - QUERY_INTERVAL_NANOS;

    JdbcRegistry(DataSource database, JdbcOrders orders) {
        queries = new BoundedQueries(database, MAX_QUERIES);
        findings = new SharedReads<>(this::awaitTurn, ids -> orders.read(queries, ids));
    }

    @Override
    public Registration registration(String activity, String sku) {
        var key = new Sku(activity, sku);
        try {
            return registrations.get(List.of(key)).getOrDefault(key, Registration.UNREAD);
        } catch (Redis.Failure e) {
            return Registration.UNREAD;
        }
    }

    @Override
    public Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure {
        return JdbcOrders.outcomes(findings.get(reservationIds), reservationIds);
    }

    private void awaitTurn() throws Redis.Failure {
        try {
            TimeUnit.NANOSECONDS.sleep(takeTurn());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Redis.Failure("interrupted while waiting for PostgreSQL");
        }
    }

    /** Returns the nanoseconds until the caller's turn. */
    private synchronized long takeTurn() {
        long now = System.nanoTime();
        long wait = Math.max(0, lastTurn + QUERY_INTERVAL_NANOS - now);
        lastTurn = now + wait;
        return wait;
    }

    private Map<Sku, Registration> read(Set<Sku> skus) throws Redis.Failure {
        Map<Sku, Registration> found = query(QUERY, skus, true);
        if (!found.isEmpty()) {
            return found;
        }
        awaitTurn();
        return query(FALLBACK_QUERY, skus, false);
    }

    private Map<Sku, Registration> query(String sql, Set<Sku> skus, boolean certain) throws Redis.Failure {
        try {
            return queries.run(sql, statement -> {
                Connection connection = statement.getConnection();
                statement.setArray(1, connection.createArrayOf("text", skus.stream().map(Sku::activity).toArray()));
                statement.setArray(2, connection.createArrayOf("text", skus.stream().map(Sku::id).toArray()));
                try (ResultSet rows = statement.executeQuery()) {
                    return parse(rows, certain);
                }
            });
        } catch (SQLException e) {
            throw new Redis.Failure("cannot read the registry in PostgreSQL: " + e.getMessage());
        }
    }

    private static Map<Sku, Registration> parse(ResultSet rows, boolean certain) throws SQLException {
        Map<Sku, Registration> found = new HashMap<>();
        while (rows.next()) {
            Registration registration = found.computeIfAbsent(new Sku(rows.getString(1), rows.getString(2)),
                    sku -> new Registration(new ArrayList<>(), certain));
            if (rows.getObject(3) != null) {
                Set<Long> drained = Set.of((Long[]) rows.getArray(6).getArray());
                registration.versions().add(new Version(rows.getLong(3), rows.getLong(4), rows.getBoolean(5), drained));
            }
        }
        return found;
    }
}
