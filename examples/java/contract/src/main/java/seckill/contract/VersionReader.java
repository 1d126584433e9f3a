package seckill.contract;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import seckill.contract.Catalog.Listing;

/** Finds a SKU's versions in Redis, for {@link RedisCatalog}. */
final class VersionReader {
    private static final int MAX_BUCKETS = 4096;
    /** Bucket 0 may be on a master that is lost. */
    private static final int BUCKETS_TO_TRY = 8;
    private static final int VERSIONS_TO_TRY = 100;

    private final Redis redis;
    private final String activity;
    private final NavigableMap<Long, String> keys;
    /** These bound the calls that made-up SKUs cost. They are separate so that searches cannot starve a new SKU. */
    private final RateLimit firstReads = new RateLimit(256, 50);
    private final RateLimit searches = new RateLimit(2 * VERSIONS_TO_TRY, 200);

    VersionReader(Redis redis, String activity, String key, Map<Long, String> newKeys) {
        if (!Ids.isValid(activity)) {
            throw new IllegalArgumentException("the activity must be 1 to 128 of A-Z a-z 0-9 _ -");
        }
        this.redis = redis;
        this.activity = activity;
        this.keys = new TreeMap<>(newKeys);
        keys.putIfAbsent(0L, key);
        if (keys.values().stream().anyMatch(each -> each == null || each.isEmpty())) {
            throw new IllegalArgumentException("a key is empty, so reservation ids could be guessed");
        }
    }

    long currentVersion() throws Redis.Failure {
        String key = Scope.currentVersionKey(activity);
        String version = redis.value(key);
        if (version == null) {
            throw new Redis.Failure(key + " is missing: create the sale, or run reconciler status");
        }
        return number(version);
    }

    /** Fails only if nothing is known of the SKU yet, which is when known is null. */
    Listing read(String sku, Listing known) throws Redis.Failure {
        if (known == null) {
            firstReads.take();
            Listing listing = find(sku, currentVersion(), 0);
            firstReads.refund(1);
            return listing;
        }
        long current = known.currentVersion();
        try {
            current = Math.max(current, currentVersion());
            return current == known.onSale().version() ? known : find(sku, current, known.onSale().version());
        } catch (Redis.Failure e) {
            // Redis may lose keys. Only a newer version can outdate what was read.
            return current == known.currentVersion() ? known
                    : new Listing(known.versions(), current, known.retentionUntilMs(), Optional.of(e.getMessage()));
        }
    }

    private Listing find(String sku, long current, long oldest) throws Redis.Failure {
        Meta meta = meta(sku, current, 0);
        int searched = 0;
        for (long version = current - 1; meta == null && version >= oldest && searched < VERSIONS_TO_TRY; version--) {
            searches.take();
            searched++;
            meta = meta(sku, version, 0);
        }
        meta = meta == null ? beyondSearch(sku, current, oldest) : meta;
        for (int bucket = 1; (meta == null || meta.rolledBy(current)) && bucket < BUCKETS_TO_TRY; bucket++) {
            searches.take();
            searched++;
            Meta other = meta(sku, current, bucket);
            meta = other == null ? meta : other;
        }
        if (meta == null) {
            throw new Redis.Failure("activity " + activity + " has no SKU " + sku + ", or Redis has lost it");
        }
        searches.refund(searched);
        return new Listing(versions(sku, meta), current, meta.retentionUntilMs(), meta.doubt(sku, current));
    }

    /** The version that was read last, if it is too far below the current one to be searched. */
    private Meta beyondSearch(String sku, long current, long known) throws Redis.Failure {
        return known > 0 && known < current - VERSIONS_TO_TRY ? meta(sku, known, 0) : null;
    }

    private List<Sale> versions(String sku, Meta meta) throws Redis.Failure {
        if (meta.buckets() == null) {
            throw new Redis.Failure("SKU " + sku + " has no bucket count in Redis, because it was imported or "
                    + "created before 0.7.0: list its version and buckets in the gateway's settings");
        }
        List<Sale> versions = new ArrayList<>(List.of(sale(sku, meta.version(), meta.buckets())));
        if (meta.previousVersions() != null) {
            for (String previous : meta.previousVersions().split(",")) {
                String[] parts = previous.split(":", 2);
                versions.add(sale(sku, number(parts[0]), parts.length == 2 ? parts[1] : ""));
            }
        }
        return List.copyOf(versions);
    }

    private Sale sale(String sku, long version, String buckets) throws Redis.Failure {
        long count = number(buckets);
        if (count < 1 || count > MAX_BUCKETS) {
            throw new Redis.Failure("SKU " + sku + " has " + count + " buckets in Redis: want 1 to " + MAX_BUCKETS);
        }
        return new Sale(activity, sku, version, count, keys.floorEntry(version).getValue(), true);
    }

    /** Null if the bucket does not exist. */
    private Meta meta(String sku, long version, long bucket) throws Redis.Failure {
        List<String> fields = redis.fields(new Scope(activity, sku, version, bucket).key("meta"),
                "retention_until_ms", "buckets", "previous_versions", "next_version", "state", "ends_at_ms");
        if (fields.get(0) == null) {
            return null;
        }
        long next = fields.get(3) == null ? Long.MAX_VALUE : number(fields.get(3));
        boolean ended = fields.get(5) != null && number(fields.get(5)) <= System.currentTimeMillis();
        return new Meta(version, number(fields.get(0)), fields.get(1), fields.get(2), next,
                ended || "CLOSED".equals(fields.get(4)));
    }

    private long number(String text) throws Redis.Failure {
        if (!text.matches("\\d{1,16}")) {
            throw new Redis.Failure("a version, count or time of activity " + activity + " is malformed in Redis");
        }
        return Long.parseLong(text);
    }

    private record Meta(long version, long retentionUntilMs, String buckets, String previousVersions, long nextVersion,
            boolean over) {
        boolean rolledBy(long current) {
            return version < current && nextVersion <= current;
        }

        /** An older version answers only if the roll skipped its SKU. */
        Optional<String> doubt(String sku, long current) {
            if (rolledBy(current)) {
                return Optional.of("Redis has lost version " + nextVersion + " of SKU " + sku
                        + ": run reconciler status");
            }
            if (version < current && !over) {
                return Optional.of("version " + version + " of SKU " + sku + " is open but not current: "
                        + "close it, or create version " + current);
            }
            return Optional.empty();
        }
    }

    /** A token bucket. */
    private static final class RateLimit {
        private final int burst;
        private final double perNano;
        private double tokens;
        private long filledAt = System.nanoTime();

        RateLimit(int burst, int perSecond) {
            this.burst = burst;
            this.perNano = perSecond / 1e9;
            this.tokens = burst;
        }

        synchronized void take() throws Redis.Failure {
            long now = System.nanoTime();
            tokens = Math.min(burst, tokens + (now - filledAt) * perNano);
            filledAt = now;
            if (tokens < 1) {
                throw new Redis.Failure("too many requests name SKUs that Redis does not have");
            }
            tokens--;
        }

        synchronized void refund(int count) {
            tokens += count;
        }
    }
}
