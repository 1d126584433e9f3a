package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MasterReadsTest {
    private static final Duration TTL = Duration.ofMinutes(15);
    private static final Sale OLD = new Sale("10001", "88001", 1, 1, "key", true);
    private static final Sale NEW = new Sale("10001", "88001", 2, 1, "key", true);

    private final FakeRedis node = new FakeRedis();

    MasterReadsTest() {
        node.open(OLD.scopeOf("alice"), "buckets", "1");
        node.open(NEW.scopeOf("alice"), "buckets", "1", "previous_versions", "1:1");
    }

    @ParameterizedTest
    @CsvSource({
        "READONLY,   ,              SYSTEM_BUSY",
        "READONLY,   RELEASED,      SYSTEM_BUSY",
        "READONLY,   ENQUEUED,      QUEUED",
        "READONLY,   ORDER_CREATED, ORDER_CREATED",
        "timeout,    ,              SYSTEM_BUSY",
        "timeout,    RELEASED,      SYSTEM_BUSY",
        "timeout,    ENQUEUED,      QUEUED",
        "timeout,    ORDER_CREATED, ORDER_CREATED",
        "LOADING,    ,              SYSTEM_BUSY",
        "BUSY,       ,              SYSTEM_BUSY",
        "MASTERDOWN, ,              SYSTEM_BUSY",
        "MASTERDOWN, ENQUEUED,      QUEUED",
        "ERR unknown command, ,         SYSTEM_BUSY",
        "ERR unknown command, ENQUEUED, QUEUED",
        "OOM,        ,              NOT_FOUND",
        "NOREPLICAS, ,              NOT_FOUND",
        "MISCONF,    ,              NOT_FOUND",
        "NOPERM,     ,              NOT_FOUND",
    })
    void onlyAMasterShowsThatARequestHoldsNothing(String scriptError, String status, String code) throws Exception {
        node.refuseScripts(scriptError);
        if (status != null) {
            node.put(NEW.scopeOf("alice").reservationKey(NEW.reservationId("alice", "q-1")),
                    "status", status, "reserved_at_ms", "1");
        }

        assertEquals(code, heard(() -> purchases(node).result("88001", "alice", "q-1")));
        assertEquals(code, heard(() -> new Reservations(node, NEW, TTL).lookUp("alice", "q-1")));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', value = {
        "true  | OOM command not allowed when used memory > 'maxmemory'.",
        "true  | WRONGDATA {a}:send_pending",
        "true  | WRONGTYPE Operation against a key holding the wrong kind of value script: f, on @user_script:1.",
        "true  | ERR Error running script (call to f): @user_script:1: @user_script: 1: -OOM command not allowed",
        "true  | ERR The user executing the script can't run this command or subcommand script: f, on @user_script:1.",
        "true  | ERR ACL failure in script: No permissions to access a key script: f, on @user_script:1.",
        "false | READONLY Can not run script with write flag on readonly replica",
        "false | ERR Error running script (call to f): @user_script:1: @user_script: 1: -READONLY You can't write",
    })
    void someRefusalsShowTheRole(boolean master, String reply) throws Redis.Failure {
        node.refuseScripts(reply);

        assertEquals(master, node.isMaster("bucket:"));
    }

    @ParameterizedTest
    @CsvSource({"LOADING", "BUSY", "MASTERDOWN", "NOAUTH", "ERR bad lua script", "ERR no backend for shop-OOM"})
    void otherErrorsFailAsAReadDoes(String reply) {
        node.refuseScripts(reply);
        Redis.Failure failure = assertThrows(Redis.Failure.class, () -> node.isMaster("bucket:"));

        assertEquals(Redis.Failure.class, failure.getClass());
        assertEquals(reply, failure.getMessage());
    }

    /** The pool's next connection leads to the new master, where the script would take a second unit. */
    @Test
    void aRetryDoesNotTrustAReplicaAboutEarlierVersions() throws Exception {
        node.refuseScripts("READONLY");
        var pool = new Pool(node);

        assertEquals("SYSTEM_BUSY", heard(() -> purchases(pool).buy("88001", "alice", "q-1", true).answer()));
        assertEquals(List.of(), pool.keysOfScripts);
    }

    @Test
    void aReplicaDoesNotConfirmTheCurrentVersion() throws Redis.Failure {
        var catalog = new RedisCatalog(node, "10001", "key", Map.of());
        Catalog.Listing listing = catalog.listing("88001").orElseThrow();
        node.refuseScripts("READONLY");

        assertThrows(Redis.Failure.class, () -> catalog.requireCurrent(listing));
    }

    @Test
    void theProofUsesTheBorrowedConnectionAndTheKeyPrefix() throws Redis.Failure {
        var borrowed = new Pool(node);
        var redis = new PrefixedRedis(new Pool(borrowed), "shop:");
        Scope scope = NEW.scopeOf("alice");
        MasterReads.run(redis, scope, connection -> "", result -> false);

        assertEquals(List.of("shop:{" + scope.tag() + "}:resv:?"), borrowed.keysOfScripts);
    }

    private static Purchases purchases(Redis redis) {
        return new Purchases(redis, new RedisCatalog(redis, "10001", "key", Map.of()), ids -> Map.of(), TTL,
                new Admission.Limits(Duration.ofMinutes(1)));
    }

    private static String heard(Callable<Reservations.Answer> call) throws Exception {
        try {
            return call.call().code();
        } catch (Redis.Failure e) {
            return "SYSTEM_BUSY";
        }
    }

    /** Lends one connection for reads, and runs scripts on another. */
    private static final class Pool implements Redis {
        private final List<String> keysOfScripts = new ArrayList<>();
        private final Redis lent;

        Pool(Redis lent) {
            this.lent = lent;
        }

        @Override
        public List<?> run(Script script, List<String> keys, List<String> arguments) {
            keysOfScripts.add(keys.get(0));
            return List.of(0L, "id", 1L, "QUEUED", 0L, 1L, 2L);
        }

        @Override
        public List<String> fields(String key, String... names) throws Failure {
            return lent.fields(key, names);
        }

        @Override
        public String value(String key) throws Failure {
            return lent.value(key);
        }

        @Override
        public <T> T onOneConnection(Reads<T> reads) throws Failure {
            return reads.from(lent);
        }
    }
}
