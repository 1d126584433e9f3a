package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import seckill.contract.Registry.Registration;

class DeadEndsTest {
    private static final String BUSY = "SYSTEM_BUSY";
    private static final Sale FIRST = new Sale("10001", "88001", 1, 1, "key", true);
    private static final Sale SECOND = new Sale("10001", "88001", 2, 1, "key", true);

    private final FakeRedis keys = new FakeRedis();
    private final Redis redis = new ScriptedRedis();
    private final FakePostgres postgres = new FakePostgres();
    private Purchases purchases = gateway(new RedisCatalog(redis, "10001", "key", Map.of()));
    private int redisFailures;

    /** Gateways that knew the sale, list it or never saw it must answer alike, also after the activity has moved on. */
    @ParameterizedTest
    @CsvSource({
        // registry, its answer, order,      purchase,        lookup
        "retained, certain,   ,              SYSTEM_BUSY,     SYSTEM_BUSY",
        "retained, certain,   ORDER_CREATED, ORDER_CREATED,   ORDER_CREATED",
        "retained, certain,   RELEASING,     RELEASING,       RELEASING",
        "drained,  certain,   ,              NOT_ON_SALE,     NOT_FOUND",
        "drained,  certain,   ORDER_CREATED, ORDER_CREATED,   ORDER_CREATED",
        "drained,  certain,   unreadable,    SYSTEM_BUSY,     SYSTEM_BUSY",
        "drained,  uncertain, ,              SYSTEM_BUSY,     SYSTEM_BUSY",
        "expired,  certain,   ,              NOT_ON_SALE,     NOT_FOUND",
        "expired,  certain,   ORDER_CANCELLED, ORDER_CANCELLED, ORDER_CANCELLED",
        "expired,  uncertain, ORDER_CREATED, ORDER_CREATED,   ORDER_CREATED",
    })
    void theRegistryDecidesASaleThatRedisLacks(String state, String certainty, String order, String purchase,
            String lookup) throws Exception {
        keys.open(FIRST.scopeOf("alice"), "buckets", "1");
        List<Purchases> gateways = List.of(purchases, gateway(new ListedCatalog(FIRST)),
                gateway(new RedisCatalog(redis, "10001", "key", Map.of())));
        assertEquals("NOT_FOUND", lookUp());
        keys.lose(FIRST.scopeOf("alice"));
        postgres.register("certain".equals(certainty), version(1, state));
        postgres.order(FIRST, order);
        for (String current : List.of("1", "2")) {
            keys.set(Scope.currentVersionKey("10001"), current);
            for (Purchases gateway : gateways) {
                purchases = gateway;
                assertEquals(List.of(purchase, purchase, lookup), List.of(buy(false), buy(true), lookUp()));
            }
        }
        assertEquals(1, postgres.ownQueries, "only the lookup before the loss has a query of its own");
    }

    @Test
    void aSkuThatNoStoreKnowsIsRefusedUnlessTheRequestHasAnOrder() throws Exception {
        postgres.register(false);
        assertEquals(List.of(BUSY, BUSY), List.of(buy(false), lookUp()));
        postgres.register(true);
        assertEquals(List.of("NOT_ON_SALE", "NOT_ON_SALE"), List.of(buy(false), lookUp()));
        postgres.order(SECOND, "ORDER_CREATED");
        assertEquals(List.of("ORDER_CREATED", "ORDER_CREATED"), List.of(buy(true), lookUp()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"no bucket count", "no current version", "failing"})
    void aSaleThatRedisMayHaveIsNeverRefused(String trouble) throws Exception {
        postgres.register(true);
        switch (trouble) {
            case "no bucket count" -> keys.open(FIRST.scopeOf("alice"));
            case "failing" -> redisFailures = Integer.MAX_VALUE;
            default -> {
                keys.open(FIRST.scopeOf("alice"), "buckets", "1");
                keys.set(Scope.currentVersionKey("10001"), null);
            }
        }
        assertEquals(List.of(BUSY, BUSY), List.of(buy(false), lookUp()));
    }

    @ParameterizedTest
    @CsvSource({"drained, drained, NOT_ON_SALE", "expired, drained, NOT_ON_SALE", "retained, drained, SYSTEM_BUSY",
        "drained, retained, SYSTEM_BUSY"})
    void everyMissingVersionMustBeOver(String first, String second, String purchase) throws Exception {
        postgres.register(true, version(2, second), version(1, first));
        assertEquals(purchase, buy(true));
    }

    @Test
    void aListedCatalogRefusesNobodyWhileANewerVersionIsRetained() throws Exception {
        purchases = gateway(new ListedCatalog(FIRST));
        postgres.register(true, version(2, "retained"), version(1, "drained"));
        assertEquals(List.of(BUSY, BUSY), List.of(buy(true), lookUp()));
    }

    @Test
    void theOrdersAreReadAfterTheRegistry() throws Exception {
        postgres.register(true, version(1, "drained"));
        buy(true);
        assertEquals(List.of("registry", "orders"), postgres.sharedReads);
    }

    @Test
    void aRestartedGatewayFindsTheOrderOfALostImportedSale() throws Exception {
        var imported = new Sale("10001", "88001", 1, 1, "key");
        purchases = gateway(new FallbackCatalog(new RedisCatalog(redis, "10001", "key", Map.of()), imported));
        postgres.register(true, version(1, "expired"));
        postgres.order(imported, "ORDER_CREATED");
        assertEquals("ORDER_CREATED", lookUp());
    }

    @Test
    void aRestartedGatewayFindsTheOrderOfALostSaleThatWasNeverRegistered() throws Exception {
        var unregistered = new Sale("10001", "88001", 42, 4, "key");
        purchases = gateway(new FallbackCatalog(new RedisCatalog(redis, "10001", "key", Map.of()), unregistered));
        postgres.register(true);
        postgres.order(unregistered, "ORDER_CREATED");
        assertEquals(List.of("ORDER_CREATED", "ORDER_CREATED"), List.of(buy(true), lookUp()));
    }

    @Test
    void nobodyIsRefusedWhileBothStoresLackTheSuccessor() throws Exception {
        keys.open(FIRST.scopeOf("alice"), "buckets", "1", "state", "CLOSED", "next_version", "2");
        keys.set(Scope.currentVersionKey("10001"), "2");
        postgres.register(true, version(1, "drained"));
        assertEquals(List.of(BUSY, BUSY), List.of(buy(true), lookUp()));
        postgres.register(true, version(2, "drained"), version(1, "drained"));
        assertEquals(List.of("NOT_ON_SALE", "NOT_FOUND"), List.of(buy(true), lookUp()));
    }

    @Test
    void theScriptAnswersForASkuThatWasLeftBehind() throws Exception {
        keys.open(FIRST.scopeOf("alice"), "buckets", "1");
        keys.set(Scope.currentVersionKey("10001"), "2");
        assertEquals(List.of("VERSION_MISMATCH", "VERSION_MISMATCH", "NOT_FOUND"),
                List.of(buy(false), buy(true), lookUp()));
        assertEquals(List.of(), postgres.sharedReads);
    }

    @Test
    void aRefusalIsWithheldOnceTheSkuHasJoinedTheCurrentVersion() throws Exception {
        var catalog = new RedisCatalog(redis, "10001", "key", Map.of());
        keys.open(FIRST.scopeOf("alice"), "buckets", "1");
        keys.set(Scope.currentVersionKey("10001"), "2");
        Catalog.Listing stale = catalog.listing("88001").orElseThrow();
        keys.open(SECOND.scopeOf("alice"), "buckets", "1");
        assertEquals(BUSY, heard(() -> {
            catalog.requireCurrent(stale);
            return Finding.NOT_FOUND;
        }));
    }

    @Test
    void theRegistryLeadsToAVersionFarBelowTheCurrentOne() throws Exception {
        keys.open(FIRST.scopeOf("alice"), "buckets", "1");
        keys.set(Scope.currentVersionKey("10001"), "20261231");
        postgres.register(true, version(1, "retained"));
        assertEquals(List.of(BUSY, "VERSION_MISMATCH"), List.of(buy(true), buy(true)));
    }

    @Test
    void aRetryIsRepeatedAfterAFailedReadOfAnEarlierVersion() throws Exception {
        keys.open(FIRST.scopeOf("alice"), "buckets", "1");
        keys.open(SECOND.scopeOf("alice"), "buckets", "1", "previous_versions", "1:1");
        Catalog.Listing listing = new RedisCatalog(redis, "10001", "key", Map.of()).listing("88001").orElseThrow();
        purchases = gateway(new Catalog() {
            @Override
            public Optional<Listing> listing(String sku) {
                return Optional.of(listing);
            }

            @Override
            public void requireCurrent(Listing read) {
                // Nothing is rolled here.
            }
        });
        redisFailures = 1;
        assertEquals(List.of(BUSY, "ACTIVITY_NOT_ACTIVE"), List.of(buy(true), buy(true)));
    }

    private Purchases gateway(Catalog catalog) {
        return new Purchases(redis, catalog, postgres, Duration.ofMinutes(15),
                new Admission.Limits(Duration.ofMinutes(1)));
    }

    private static Registry.Version version(long number, String state) {
        return new Registry.Version(number, 1, "expired".equals(state),
                "drained".equals(state) ? Set.of(0L) : Set.of());
    }

    private String buy(boolean retry) throws Exception {
        return heard(() -> purchases.buy("88001", "alice", "q-1", retry).answer());
    }

    private String lookUp() throws Exception {
        return heard(() -> purchases.result("88001", "alice", "q-1"));
    }

    private static String heard(Callable<Reservations.Answer> call) throws Exception {
        try {
            return call.call().code();
        } catch (Redis.Failure e) {
            return BUSY;
        }
    }

    /** Refuses as reserve.lua does without a meta, and for another version than the meta's. */
    private final class ScriptedRedis implements Redis {
        @Override
        public List<?> run(Script script, List<String> scriptKeys, List<String> arguments) throws Failure {
            if (keys.fields(scriptKeys.get(0), "state").get(0) == null) {
                return List.of(17L, "", -1L, "CONFIG_MISSING", 0L);
            }
            return scriptKeys.get(0).contains(":v:" + arguments.get(5) + ":") ? keys.run(script, scriptKeys, arguments)
                    : List.of(14L, "", -1L, "VERSION_MISMATCH", 0L);
        }

        @Override
        public List<String> fields(String key, String... names) throws Failure {
            if (redisFailures-- > 0) {
                throw new Failure("timeout");
            }
            return keys.fields(key, names);
        }

        @Override
        public String value(String key) {
            return keys.value(key);
        }

        @Override
        public <T> T onOneConnection(Reads<T> reads) throws Failure {
            return reads.from(this);
        }
    }

    private static final class FakePostgres implements OrderSource {
        private final Map<String, String> orders = new HashMap<>();
        private final List<String> sharedReads = new ArrayList<>();
        private Registration registration = Registration.UNREAD;
        private int ownQueries;

        void register(boolean certain, Registry.Version... versions) {
            registration = new Registration(List.of(versions), certain);
        }

        void order(Sale sale, String outcome) {
            if (outcome != null) {
                orders.put(sale.reservationId("alice", "q-1"), outcome);
            }
        }

        @Override
        public Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure {
            ownQueries++;
            return read(reservationIds);
        }

        @Override
        public Optional<Registry> registry() {
            return Optional.of(new Registry() {
                @Override
                public Registration registration(String activity, String sku) {
                    sharedReads.add("registry");
                    return registration;
                }

                @Override
                public Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure {
                    sharedReads.add("orders");
                    return read(reservationIds);
                }
            });
        }

        private Map<String, String> read(List<String> reservationIds) throws Redis.Failure {
            if (orders.containsValue("unreadable")) {
                throw new Redis.Failure("PostgreSQL is down");
            }
            Map<String, String> found = new HashMap<>(orders);
            found.keySet().retainAll(reservationIds);
            return found;
        }
    }
}
