package seckill.contract;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import seckill.contract.Registry.Registration;
import seckill.contract.Survey.Basis;
import seckill.contract.Survey.Candidate;
import seckill.contract.VersionReader.Reading;

/**
 * Reads an activity's SKUs, versions and bucket counts from Redis, and follows a roll within a second. All requests for
 * a SKU share one read.
 */
public final class RedisCatalog implements Catalog {
    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long MAX_WAIT_SECONDS = 2;
    /** Each holds a thread of the web server, which the SKUs that are selling need. */
    private static final int MAX_WAITING_AFTER_FAILURE = 50;
    private static final Executor AFTER_RETRY_DELAY =
            CompletableFuture.delayedExecutor(RETRY_NANOS, TimeUnit.NANOSECONDS, Runnable::run);

    private final VersionReader reader;
    /** A SKU that no store has shown stays only until its next read is due, so made-up ones do not pile up. */
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();
    private final Semaphore waitingAfterFailure = new Semaphore(MAX_WAITING_AFTER_FAILURE);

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
        if (!Ids.isValidActivityOrSku(sku)) {
            return Optional.empty();
        }
        return Optional.of(entries.computeIfAbsent(sku, Entry::new).listing());
    }

    @Override
    public void requireCurrent(Listing listing) throws Redis.Failure {
        listing.requireDecided();
        if (!listing.expired()) {
            reader.requireCurrent(listing);
        }
    }

    /** Adds the versions that only the registry has. */
    @Override
    public Survey survey(String sku, Registry registry, long arrivedAt) throws Redis.Failure {
        Entry entry = entries.computeIfAbsent(sku, Entry::new);
        Reading reading = entry.readSince(arrivedAt);
        Registration registration = registry.registration(reader.activity(), sku);
        registration.versions().stream().filter(version -> !version.expired()).findFirst().ifPresent(version ->
                entries.computeIfAbsent(sku, Entry::new).registered = OptionalLong.of(version.number()));

        List<Candidate> candidates = candidates(sku, reading.listing(), registration);
        String reason = Objects.requireNonNullElse(reading.failure(), Survey.missing(sku));
        if (mayLackVersion(reading, registration, candidates)) {
            return new Survey(candidates, Basis.INCOMPLETE, reason);
        }
        if (candidates.isEmpty()) {
            return new Survey(guesses(sku, reading.currentVersion()), Basis.UNKNOWN_SKU, reason);
        }
        return new Survey(candidates, registration.certain() ? Basis.BOTH_STORES : Basis.CATALOG, reason);
    }

    private boolean mayLackVersion(Reading reading, Registration registration, List<Candidate> candidates)
            throws Redis.Failure {
        if (!reading.complete()) {
            return true;
        }
        if (reading.failure() == null) {
            return false;
        }
        // A restored registry may lack a successor that Redis has lost too.
        return !registration.certain()
                || reading.listing() != null && reader.hasSuccessor(candidates.get(0).sale(), reading.currentVersion());
    }

    private List<Candidate> candidates(String sku, Listing known, Registration registration) throws Redis.Failure {
        List<Candidate> candidates = known == null ? new ArrayList<>() : Survey.candidates(known, registration);
        for (Registry.Version version : registration.versions()) {
            if (candidates.stream().noneMatch(candidate -> candidate.sale().version() == version.number())) {
                Sale sale = reader.sale(sku, version.number(), version.buckets());
                candidates.add(new Candidate(sale, version.expired(), version.drainedBuckets()));
            }
        }
        candidates.sort(Comparator.comparingLong(candidate -> -candidate.sale().version()));
        return candidates;
    }

    private List<Candidate> guesses(String sku, long current) throws Redis.Failure {
        List<Candidate> guesses = new ArrayList<>();
        long newest = Math.max(current, VersionReader.LIKELY_VERSIONS - 1);
        for (int i = 0; i < VersionReader.LIKELY_VERSIONS; i++) {
            guesses.add(new Candidate(reader.sale(sku, newest - i, 1), true, Set.of()));
        }
        return guesses;
    }

    /** The last read of a SKU. */
    private record State(Reading reading, long startedAt, long endedAt) {
        boolean usableFor(long nanos) {
            return reading.failure() == null && System.nanoTime() - endedAt < nanos;
        }

        boolean startedSince(long time) {
            return startedAt - time >= 0;
        }
    }

    private final class Entry {
        private final String sku;
        private final ReentrantLock reading = new ReentrantLock();
        private volatile State state;
        private volatile OptionalLong registered = OptionalLong.empty();

        Entry(String sku) {
            this.sku = sku;
        }

        Listing listing() throws Redis.Failure {
            long arrivedAt = System.nanoTime();
            State last = state;
            // While one request rereads, steady traffic does not wait.
            if (last != null && last.usableFor(reading.isLocked() ? 2 * FRESH_NANOS : FRESH_NANOS)) {
                return last.reading().listing();
            }
            // A failure is shared only with requests that arrived before its read, so a new sale opens at once.
            Predicate<State> goodEnough = shared -> shared.usableFor(FRESH_NANOS) || shared.startedSince(arrivedAt);
            if (last == null || last.reading().failure() == null) {
                return shareOrRead(goodEnough).require();
            }
            if (!waitingAfterFailure.tryAcquire()) {
                throw new Redis.Failure(last.reading().failure());
            }
            try {
                return shareOrRead(goodEnough).require();
            } finally {
                waitingAfterFailure.release();
            }
        }

        Reading readSince(long arrivedAt) throws Redis.Failure {
            State last = state;
            return last != null && last.startedSince(arrivedAt) ? last.reading()
                    : shareOrRead(shared -> shared.startedSince(arrivedAt));
        }

        private Reading shareOrRead(Predicate<State> goodEnough) throws Redis.Failure {
            try {
                if (!reading.tryLock(MAX_WAIT_SECONDS, TimeUnit.SECONDS)) {
                    throw new Redis.Failure("reading the versions of SKU " + sku + " takes too long");
                }
                try {
                    if (state == null || !goodEnough.test(state)) {
                        read();
                    }
                    return state.reading();
                } finally {
                    reading.unlock();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new Redis.Failure("interrupted while reading the versions of SKU " + sku);
            }
        }

        private void read() throws InterruptedException {
            try {
                if (state != null) {
                    TimeUnit.NANOSECONDS.sleep(state.endedAt() + RETRY_NANOS - System.nanoTime());
                }
                long startedAt = System.nanoTime();
                Reading result = reader.read(sku, state == null ? null : state.reading().listing(), registered);
                state = new State(result, startedAt, System.nanoTime());
            } finally {
                if (mayBeMadeUp()) {
                    State last = state;
                    AFTER_RETRY_DELAY.execute(() -> forgetUnlessReadSince(last));
                }
            }
        }

        private boolean mayBeMadeUp() {
            return (state == null || state.reading().listing() == null) && registered.isEmpty();
        }

        private void forgetUnlessReadSince(State last) {
            if (state != last || !mayBeMadeUp()) {
                return;
            }
            if (reading.isLocked()) {
                AFTER_RETRY_DELAY.execute(() -> forgetUnlessReadSince(last));
            } else {
                entries.remove(sku, this);
            }
        }
    }
}
