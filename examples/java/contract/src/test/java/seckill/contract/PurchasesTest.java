package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PurchasesTest {
    private static final Sale OLD = new Sale("10001", "88001", 1, 1, "key", true);
    private static final Sale NEW = new Sale("10001", "88001", 2, 1, "key", true);

    private final FakeRedis redis = new FakeRedis();
    private final Map<String, String> orders = new HashMap<>();
    private final Purchases purchases = new Purchases(redis, new RedisCatalog(redis, "10001", "key", Map.of()),
            ids -> orders, Duration.ofMinutes(15), new Admission.Limits(Duration.ofMinutes(1)));

    /** The script answers ACTIVITY_NOT_ACTIVE, which shows that a retry has reached it. */
    @ParameterizedTest
    @CsvSource({
        // old version, new version, order in the old one, lookup,     retry
        "nothing,       nothing,  ,              NOT_FOUND,     ACTIVITY_NOT_ACTIVE",
        "ORDER_CREATED, nothing,  ,              ORDER_CREATED, ORDER_CREATED",
        "ORDER_CREATED, RELEASED, ,              ORDER_CREATED, ORDER_CREATED",
        "ENQUEUED,      refused,  ,              QUEUED,        QUEUED",
        "RELEASED,      nothing,  ,              RELEASED,      RELEASED",
        "rolled back,   nothing,  ,              ORDER_CANCELLED, ORDER_CANCELLED",
        "refused,       ENQUEUED, ,              QUEUED,        ACTIVITY_NOT_ACTIVE",
        "refused,       nothing,  ,              SOLD_OUT,      ACTIVITY_NOT_ACTIVE",
        "only receipt,  refused,  ,              SYSTEM_BUSY,   SYSTEM_BUSY",
        "only user key, nothing,  ,              SYSTEM_BUSY,   SYSTEM_BUSY",
        "lost,          nothing,  ,              NOT_FOUND,     ACTIVITY_NOT_ACTIVE",
        "lost,          refused,  ORDER_CREATED, ORDER_CREATED, ORDER_CREATED",
        "nothing,       lost,     ,              SYSTEM_BUSY,   ACTIVITY_NOT_ACTIVE",
        "lost,          lost,     ORDER_CREATED, ORDER_CREATED, ORDER_CREATED",
    })
    void theBestOutcomeOfAllVersionsCounts(String inOld, String inNew, String order, String lookup, String retry)
            throws Exception {
        redis.open(OLD.scopeOf("alice"), "buckets", "1");
        redis.open(NEW.scopeOf("alice"), "buckets", "1", "previous_versions", "1:1");
        assertEquals("NOT_FOUND", lookUp());
        stage(OLD, inOld);
        stage(NEW, inNew);
        if (order != null) {
            orders.put(OLD.reservationId("alice", "q-1"), order);
        }
        assertEquals(lookup, lookUp());
        assertEquals(retry, retry());
    }

    @Test
    void aGatewayThatMissedTheRollRefusesNobodyWhoMayHaveWon() throws Exception {
        redis.open(OLD.scopeOf("alice"), "buckets", "1");
        assertEquals("ACTIVITY_NOT_ACTIVE", retry());
        redis.set(Scope.currentVersionKey("10001"), "2");
        assertEquals("SYSTEM_BUSY", retry());
        assertEquals("SYSTEM_BUSY", lookUp());
    }

    private void stage(Sale sale, String state) {
        Scope scope = sale.scopeOf("alice");
        String id = sale.reservationId("alice", "q-1");
        String receipt = "0|" + id + "|5|QUEUED|alice";
        switch (state) {
            case "nothing" -> { }
            case "lost" -> redis.lose(scope);
            case "refused" -> redis.put(scope.requestKey("q-1"), "q-1", "15||0|SOLD_OUT|alice");
            case "only receipt" -> redis.put(scope.requestKey("q-1"), "q-1", receipt);
            case "only user key" -> redis.set(scope.userKey("alice"), id);
            case "rolled back" -> {
                stage(sale, "RELEASED");
                redis.put(scope.reservationKey(id), "release_reason", "order_rolled_back");
            }
            default -> {
                redis.put(scope.requestKey("q-1"), "q-1", receipt);
                redis.put(scope.reservationKey(id), "status", state, "reserved_at_ms", "1");
            }
        }
    }

    private String lookUp() throws Exception {
        return heard(() -> purchases.result("88001", "alice", "q-1"));
    }

    private String retry() throws Exception {
        return heard(() -> purchases.buy("88001", "alice", "q-1", true).answer());
    }

    private static String heard(Callable<Reservations.Answer> call) throws Exception {
        try {
            return call.call().code();
        } catch (Redis.Failure e) {
            return "SYSTEM_BUSY";
        }
    }
}
