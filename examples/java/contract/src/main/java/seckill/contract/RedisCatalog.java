package seckill.contract;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Reads an activity's SKUs, versions and bucket counts from Redis, and follows a roll within a second. All requests for
 * a SKU share one read.
 */
public final class RedisCatalog implements Catalog {
    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long MAX_WAIT_SECONDS = 2;

    private final VersionReader reader;
    /** A SKU that Redis has never shown stays only while requests wait for it, so made-up ones cost no memory. */
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();

    /**
     * Reads nothing yet.
     *
     * @param key the shop's secret key, which never leaves the gateway
     * @param newKeys optional; each replaces the key from that version on
     */
    public RedisCatalog(Redis redis, String activity, String key, Map<Long, String> newKeys) {
        reader = new VersionReader(redis, activity, key, newKeys);
    }

    @Override
    public Optional<Listing> listing(String sku) throws Redis.Failure {
        if (!Ids.isValid(sku)) {
            return Optional.empty();
        }
        return Optional.of(entries.computeIfAbsent(sku, Entry::new).listing());
    }

    @Override
    public void requireCurrent(Listing listing) throws Redis.Failure {
        listing.requireDecided();
        if (!listing.expired() && reader.currentVersion() > listing.currentVersion()) {
            throw new Redis.Failure(listing.onSale() + " has just been rolled");
        }
    }

    /** The result of one read. The listing is null until Redis has shown the SKU. */
    private record State(Listing listing, String failure, long startedAt, long endedAt) {
        boolean usableFor(long nanos) {
            return failure == null && System.nanoTime() - endedAt < nanos;
        }

        Listing require() throws Redis.Failure {
            if (listing == null) {
                throw new Redis.Failure(failure);
            }
            return listing;
        }
    }

    private final class Entry {
        private final String sku;
        private final ReentrantLock reading = new ReentrantLock();
        private volatile State state;

        Entry(String sku) {
            this.sku = sku;
        }

        Listing listing() throws Redis.Failure {
            long arrivedAt = System.nanoTime();
            State last = state;
            // While one request rereads, steady traffic does not wait.
            if (last != null && last.usableFor(reading.isLocked() ? 2 * FRESH_NANOS : FRESH_NANOS)) {
                return last.listing();
            }
            try {
                if (!reading.tryLock(MAX_WAIT_SECONDS, TimeUnit.SECONDS)) {
                    throw new Redis.Failure("reading the versions of SKU " + sku + " takes too long");
                }
                try {
                    return shareOrRead(arrivedAt).require();
                } finally {
                    unlock();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new Redis.Failure("interrupted while reading the versions of SKU " + sku);
            }
        }

        /** A failure is shared only with requests that arrived before its read, so a new sale opens at once. */
        private State shareOrRead(long arrivedAt) throws InterruptedException {
            if (state == null) {
                state = read(null);
            } else if (!state.usableFor(FRESH_NANOS) && state.startedAt() - arrivedAt < 0) {
                TimeUnit.NANOSECONDS.sleep(state.endedAt() + RETRY_NANOS - System.nanoTime());
                state = read(state.listing());
            }
            return state;
        }

        private State read(Listing known) {
            long startedAt = System.nanoTime();
            try {
                Listing listing = reader.read(sku, known);
                return new State(listing, listing.doubt().orElse(null), startedAt, System.nanoTime());
            } catch (Redis.Failure e) {
                return new State(null, e.getMessage(), startedAt, System.nanoTime());
            }
        }

        private void unlock() {
            if ((state == null || state.listing() == null) && !reading.hasQueuedThreads()) {
                entries.remove(sku, this);
            }
            reading.unlock();
        }
    }
}
