package seckill.contract;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.stream.LongStream;
import seckill.contract.Catalog.Listing;

/** Finds a SKU's versions in Redis, for {@link RedisCatalog}. */
final class VersionReader {
    /** How many versions are tried for a SKU when nothing says which ones it has. */
    static final int LIKELY_VERSIONS = 10;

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
        if (!Ids.isValidActivityOrSku(activity)) {
            throw new IllegalArgumentException("the activity must be 1 to 128 of A-Z a-z 0-9 _ - . and not dots alone");
        }
        this.redis = redis;
        this.activity = activity;
        this.keys = new TreeMap<>(newKeys);
        keys.putIfAbsent(0L, key);
        if (keys.values().stream().anyMatch(each -> each == null || each.isEmpty())) {
            throw new IllegalArgumentException("a key is empty, so reservation ids could be guessed");
        }
    }

    /**
     * The result of one read.
     *
     * @param listing what is known of the SKU; null until Redis has shown it
     * @param failure why the version on sale is unknown; null if the listing has it
     * @param complete whether the read has looked wherever a newer version could be
     * @param currentVersion the activity's version, or 0
     */
    record Reading(Listing listing, String failure, boolean complete, long currentVersion) {
        Listing require() throws Redis.Failure {
            if (listing == null) {
                throw new Redis.Failure(failure);
            }
            return listing;
        }
    }

    /** Redis has answered every read, and has no version of the SKU. */
    private static final class Absent extends Redis.Failure {
        Absent(String message) {
            super(message);
        }
    }

    String activity() {
        return activity;
    }

    /** Fails if the activity, or a SKU that it had skipped, has a newer version than the listing knows. */
    void requireCurrent(Listing listing) throws Redis.Failure {
        Sale sale = listing.onSale();
        Scope first = new Scope(activity, sale.sku(), sale.version(), 0);
        long current = MasterReads.run(redis, first, this::currentVersion, version -> false)
                .orElseThrow(this::noCurrentVersion);
        if (current > listing.currentVersion() || hasSuccessor(sale, current)) {
            throw new Redis.Failure(sale + " has just been rolled");
        }
    }

    /**
     * Reads a SKU again.
     *
     * @param known the last listing, or null
     * @param registered a version that the registry has, which shows that the SKU is not made up
     */
    Reading read(String sku, Listing known, OptionalLong registered) {
        int cost = known == null && registered.isEmpty() ? 1 : 0;
        long current = known == null ? 0 : known.currentVersion();
        try {
            firstReads.take(cost);
            current = Math.max(current, requireCurrentVersion(sku, known));
            Listing listing = known != null && current == known.onSale().version() ? known
                    : find(sku, current, oldestToSearch(known, registered, current));
            firstReads.refund(cost);
            return new Reading(listing, listing.doubt().orElse(null), true, current);
        } catch (Redis.Failure e) {
            return failed(known, current, e);
        }
    }

    /** Redis may lose keys. Only a newer version can outdate what was read. */
    private static Reading failed(Listing known, long current, Redis.Failure failure) {
        boolean complete = failure instanceof Absent;
        if (known == null) {
            return new Reading(null, failure.getMessage(), complete, current);
        }
        Listing kept = current == known.currentVersion() ? known
                : new Listing(known.versions(), current, known.retentionUntilMs(), Optional.of(failure.getMessage()));
        return new Reading(kept, kept.doubt().orElse(null), complete, current);
    }

    private static long oldestToSearch(Listing known, OptionalLong registered, long current) {
        long expected = registered.orElse(0) <= current ? registered.orElse(0) : 0;
        return known == null ? expected : Math.max(expected, known.onSale().version());
    }

    private OptionalLong currentVersion(Redis connection) throws Redis.Failure {
        String version = connection.value(Scope.currentVersionKey(activity));
        return version == null ? OptionalLong.empty() : OptionalLong.of(number(version));
    }

    /** A shop's own tool may create a sale without the key, so its absence does not show that there is none. */
    private long requireCurrentVersion(String sku, Listing known) throws Redis.Failure {
        OptionalLong current = currentVersion(redis);
        if (current.isEmpty() && (known == null || known.doubt().isPresent())) {
            searches.take(LIKELY_VERSIONS);
            if (firstMeta(sku, LongStream.range(0, LIKELY_VERSIONS)) != null) {
                searches.refund(LIKELY_VERSIONS);
                throw new Redis.Failure("Redis has SKU " + sku + ", but " + noCurrentVersion().getMessage());
            }
        }
        return current.orElseThrow(this::noCurrentVersion);
    }

    private Absent noCurrentVersion() {
        return new Absent(Scope.currentVersionKey(activity) + " is missing: create the sale, or run reconciler status");
    }

    /** Whether Redis shows that the SKU has a later version, up to the current one. That version may be lost. */
    boolean hasSuccessor(Sale sale, long current) throws Redis.Failure {
        if (sale.version() >= current) {
            return false;
        }
        Meta own = meta(sale.sku(), sale.version(), 0);
        return own != null && own.rolledBy(current) || meta(sale.sku(), current, 0) != null;
    }

    private Listing find(String sku, long current, long oldest) throws Redis.Failure {
        Meta meta = meta(sku, current, 0);
        meta = meta == null ? search(sku, current, oldest) : meta;
        return new Listing(versions(sku, meta), current, meta.retentionUntilMs(), meta.doubt(sku, current),
                meta.version() < current && !meta.over());
    }

    /** Either a roll has skipped the SKU, or Redis has lost the first bucket. */
    private Meta search(String sku, long current, long oldest) throws Redis.Failure {
        long lowest = Math.max(oldest, current - VERSIONS_TO_TRY);
        // Paid in advance: under load, searches that stop halfway would use up the budget without any result.
        int cost = (int) Math.max(0, current - lowest) + BUCKETS_TO_TRY;
        searches.take(cost);
        Meta meta = firstMeta(sku, LongStream.iterate(current - 1, version -> version >= lowest, above -> above - 1));
        if (meta == null && 0 < oldest && oldest < lowest) {
            meta = meta(sku, oldest, 0);
        }
        meta = orOtherBucket(meta, sku, current);
        if (meta == null) {
            throw new Absent("activity " + activity + " has no SKU " + sku + ", or Redis has lost it");
        }
        searches.refund(cost);
        return meta;
    }

    private Meta orOtherBucket(Meta older, String sku, long current) throws Redis.Failure {
        for (int bucket = 1; (older == null || older.rolledBy(current)) && bucket < BUCKETS_TO_TRY; bucket++) {
            Meta other = meta(sku, current, bucket);
            if (other != null) {
                return other;
            }
        }
        return older;
    }

    /** Null if none of these versions has its first bucket. */
    private Meta firstMeta(String sku, LongStream versions) throws Redis.Failure {
        for (long version : versions.toArray()) {
            Meta meta = meta(sku, version, 0);
            if (meta != null) {
                return meta;
            }
        }
        return null;
    }

    private List<Sale> versions(String sku, Meta meta) throws Redis.Failure {
        if (meta.buckets() == null) {
            throw new Redis.Failure("SKU " + sku + " has no bucket count in Redis, because it was imported or "
                    + "created before 0.7.0: list its version and buckets in the gateway's settings");
        }
        List<Sale> versions = new ArrayList<>(List.of(sale(sku, meta.version(), number(meta.buckets()))));
        if (meta.previousVersions() != null) {
            for (String previous : meta.previousVersions().split(",")) {
                String[] parts = previous.split(":", 2);
                versions.add(sale(sku, number(parts[0]), number(parts.length == 2 ? parts[1] : "")));
            }
        }
        return List.copyOf(versions);
    }

    Sale sale(String sku, long version, long count) throws Redis.Failure {
        if (count < 1 || count > MAX_BUCKETS) {
            throw new Redis.Failure("SKU " + sku + " has " + count + " buckets: want 1 to " + MAX_BUCKETS);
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

        synchronized void take(int count) throws Redis.Failure {
            long now = System.nanoTime();
            tokens = Math.min(burst, tokens + (now - filledAt) * perNano);
            filledAt = now;
            if (tokens < count) {
                throw new Redis.Failure("too many requests name SKUs that Redis does not have");
            }
            tokens -= count;
        }

        synchronized void refund(int count) {
            tokens += count;
        }
    }
}
