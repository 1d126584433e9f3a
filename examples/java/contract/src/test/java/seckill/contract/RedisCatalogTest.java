package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RedisCatalogTest {
    private final FakeRedis redis = new FakeRedis();
    private final RedisCatalog catalog = new RedisCatalog(redis, "10001", "key", Map.of());

    @Test
    void anotherBucketStandsInForALostOne() throws Redis.Failure {
        redis.open(scope(7, 2), "buckets", "4", "previous_versions", "5:2,1:1");
        assertEquals(List.of("7:4", "5:2", "1:1"),
                listing().versions().stream().map(sale -> sale.version() + ":" + sale.buckets()).toList());
    }

    @Test
    void aSaleWithoutABucketCountMustBeListed() {
        redis.open(scope(1, 0));
        assertTrue(assertThrows(Redis.Failure.class, this::listing).getMessage().contains("list its version"));
    }

    @Test
    void aFailureIsNotRemembered() throws Redis.Failure {
        assertThrows(Redis.Failure.class, this::listing);
        redis.open(scope(1, 0), "buckets", "1");
        assertEquals(1, listing().onSale().version());
    }

    @ParameterizedTest
    @CsvSource({"CLOSED, 9, true", "ACTIVE, 9, true", "CLOSED, 3, false", "CLOSED, 2, false"})
    void anOlderVersionAnswersOnlyIfTheRollSkippedIt(String state, String next, boolean decided) throws Redis.Failure {
        redis.open(scope(1, 0), "buckets", "1", "state", state, "next_version", next);
        redis.set(Scope.currentVersionKey("10001"), "3");
        assertEquals(decided, listing().doubt().isEmpty());
    }

    @Test
    void madeUpSkusStopCostingCalls() throws Redis.Failure {
        redis.open(scope(500, 0), "buckets", "1");
        listing();
        long start = System.nanoTime();
        for (int i = 0; i < 10_000; i++) {
            String sku = "made-up-" + i;
            assertThrows(Redis.Failure.class, () -> catalog.listing(sku));
        }
        double seconds = (System.nanoTime() - start) / 1e9;
        assertTrue(redis.reads() < 1000 + 300 * seconds, redis.reads() + " reads in " + seconds + " s");
        assertEquals(500, listing().onSale().version());
        assertEquals(Optional.empty(), catalog.listing("{x}"));
    }

    @ParameterizedTest
    @CsvSource({"1, 4, false", "1, 1, true", "2, 4, true"})
    void aListedSaleReportsHowItDiffers(long version, long buckets, boolean differs) throws Redis.Failure {
        redis.open(scope(1, 0), "buckets", "4");
        var listed = new ListedCatalog(new Sale("10001", "88001", version, buckets, "secret"));
        assertEquals(differs, listed.refresh(redis).isPresent());
    }

    @Test
    void theDefaultSaleIsListedUntilItIsRolled() throws Redis.Failure {
        var sale = new Sale("10001", "88001", 1, 1, "key");
        var fallback = new FallbackCatalog(catalog, sale);
        redis.open(scope(1, 0));
        redis.open(scope(1, 1));
        fallback.refresh(redis);
        assertThrows(Redis.Failure.class, () -> fallback.listing("88001"), "it has more buckets");

        redis.lose(scope(1, 1));
        fallback.refresh(redis);
        assertEquals(sale, fallback.listing("88001").orElseThrow().onSale());

        redis.open(scope(1, 0), "buckets", "1");
        fallback.refresh(redis);
        assertEquals(sale, fallback.listing("88001").orElseThrow().onSale(), "it was rebuilt");

        redis.open(scope(1, 0), "next_version", "2");
        redis.open(scope(2, 0), "buckets", "4");
        fallback.refresh(redis);
        assertEquals(2, fallback.listing("88001").orElseThrow().onSale().version());
    }

    @Test
    void aSkippedSkuStaysKnownAfterARollToADistantVersion() throws Redis.Failure {
        var reader = new VersionReader(redis, "10001", "key", Map.of());
        redis.open(scope(1, 0), "buckets", "1", "state", "CLOSED");
        Catalog.Listing known = reader.read("88001", null, OptionalLong.empty()).require();
        redis.set(Scope.currentVersionKey("10001"), "20261230");
        assertEquals(Optional.empty(), reader.read("88001", known, OptionalLong.empty()).require().doubt());
    }

    private Catalog.Listing listing() throws Redis.Failure {
        return catalog.listing("88001").orElseThrow();
    }

    private static Scope scope(long version, long bucket) {
        return new Scope("10001", "88001", version, bucket);
    }
}
