package seckill.contract;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.sql.DataSource;

/**
 * Runs a few queries at a time, and keeps no caller for more than three seconds, whatever the pool's settings are. JDBC
 * has no timeout for borrowing a connection, so the queries run on other threads.
 */
final class BoundedQueries {
    private static final long MAX_QUEUE_MILLIS = 100;
    private static final int QUERY_TIMEOUT_SECONDS = 2;
    /** Longer than the query timeout, which a live server enforces without losing the connection. */
    private static final int DEADLINE_MILLIS = 2900;
    private static final ExecutorService THREADS = Executors.newCachedThreadPool(task -> {
        var thread = new Thread(task, "seckill-lookup");
        thread.setDaemon(true);
        return thread;
    });

    /** Binds a statement's parameters, executes it and reads its rows. */
    @FunctionalInterface
    interface Query<T> {
        T read(PreparedStatement statement) throws SQLException;
    }

    private final DataSource database;
    private final Semaphore permits;

    BoundedQueries(DataSource database, int maxQueries) {
        this.database = database;
        this.permits = new Semaphore(maxQueries);
    }

    <T> T run(String sql, Query<T> query) throws SQLException, Redis.Failure {
        try {
            if (!permits.tryAcquire(MAX_QUEUE_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new Redis.Failure("too many lookups are waiting for PostgreSQL");
            }
            Future<T> result = THREADS.submit(() -> executeAndRelease(sql, query));
            return result.get(DEADLINE_MILLIS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new Redis.Failure("PostgreSQL did not answer within " + DEADLINE_MILLIS + " ms");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Redis.Failure("interrupted while waiting for PostgreSQL");
        } catch (ExecutionException e) {
            if (e.getCause() instanceof SQLException cause) {
                throw cause;
            }
            throw new Redis.Failure("cannot query PostgreSQL: " + e.getCause());
        }
    }

    private <T> T executeAndRelease(String sql, Query<T> query) throws SQLException {
        try (Connection connection = database.getConnection()) {
            // A query timeout only asks the server to cancel, so it never ends the wait for a host that has died.
            int poolsTimeout = connection.getNetworkTimeout();
            connection.setNetworkTimeout(THREADS, DEADLINE_MILLIS);
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                statement.setQueryTimeout(QUERY_TIMEOUT_SECONDS);
                return query.read(statement);
            } finally {
                if (!connection.isClosed()) {
                    connection.setNetworkTimeout(THREADS, poolsTimeout);
                }
            }
        } finally {
            permits.release();
        }
    }
}
