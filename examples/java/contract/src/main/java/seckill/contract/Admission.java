package seckill.contract;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * Keeps a crowd from overloading Redis. Each bucket has a sold-out hint, and a bounded queue in front of an adaptive
 * limit on calls in flight. Use one instance per sale. Safe for concurrent use.
 */
public final class Admission {
    private static final String SOLD_OUT = "SOLD_OUT";
    private static final Outcome LOCAL_SOLD_OUT = new Outcome(new Reservations.Answer(SOLD_OUT, ""), true);
    private static final long MIN_HINT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long MAX_HINT_NANOS = TimeUnit.MILLISECONDS.toNanos(400);
    private static final long RECHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** What a node needs for one call from each of about 150 gateways. It sets the initial limit. */
    private static final Duration FLEET_ROUND = Duration.ofMillis(10);
    private static final int MAX_CALLS = 64;

    /** The call to protect, usually {@link Reservations#reserve}. */
    @FunctionalInterface
    public interface Reserver {
        /** Asks Redis for a unit. */
        Reservations.Answer reserve(String user, String request) throws Redis.Failure;
    }

    /** The Redis client's command timeout, the longest wait in a bucket's queue, and that queue's capacity. */
    public record Limits(Duration redisTimeout, Duration maxWait, int maxQueued) {
        /** Waits for up to a second. */
        public Limits(Duration redisTimeout) {
            this(redisTimeout, Duration.ofSeconds(1));
        }

        /** The wait should exceed the time that the stock takes to sell out. */
        public Limits(Duration redisTimeout, Duration maxWait) {
            this(redisTimeout, maxWait, 65_536);
        }
    }

    /** An answer. A local one comes from the hint and is not final: the request may be repeated as a retry. */
    public record Outcome(Reservations.Answer answer, boolean local) { }

    /** The request was not sent, and has reserved nothing. Answer SYSTEM_BUSY. */
    public static final class Shed extends Redis.Failure {
        Shed(String reason) {
            super("not sent: " + reason);
        }
    }

    private final Reserver reserver;
    private final Sale sale;
    private final Limits limits;
    private final LongSupplier nanoTime;
    private final Map<Long, Bucket> buckets = new ConcurrentHashMap<>();

    /** Protects the reserver of a sale. */
    public Admission(Reserver reserver, Sale sale, Limits limits) {
        this(reserver, sale, limits, System::nanoTime);
    }

    Admission(Reserver reserver, Sale sale, Limits limits, LongSupplier nanoTime) {
        this.reserver = reserver;
        this.sale = sale;
        this.limits = limits;
        this.nanoTime = nanoTime;
    }

    /**
     * Takes a unit for the user. Set retry if the request id may have been sent before: it may hold a unit, so only
     * Redis can answer it.
     */
    public Outcome reserve(String user, String request, boolean retry) throws Redis.Failure {
        if (!Ids.isValidUser(user) || !Ids.isValid(request)) {
            return new Outcome(new Reservations.Answer("INVALID_REQUEST", ""), false);
        }
        Bucket bucket = buckets.computeIfAbsent(sale.scopeOf(user).bucket(), id -> new Bucket());
        if (!retry && bucket.hint.refuses()) {
            return LOCAL_SOLD_OUT;
        }
        int outages = bucket.outages.get();
        bucket.enter();
        try {
            if (!retry && bucket.hint.unexpired()) {
                return LOCAL_SOLD_OUT;
            }
            if (bucket.outages.get() != outages) {
                throw new Shed("Redis does not reply");
            }
            return new Outcome(call(bucket, user, request), false);
        } finally {
            bucket.leave();
        }
    }

    private Reservations.Answer call(Bucket bucket, String user, String request) throws Redis.Failure {
        long sent = nanoTime.getAsLong();
        int replies = bucket.replies.get();
        try {
            Reservations.Answer answer = reserver.reserve(user, request);
            bucket.replies.incrementAndGet();
            if (answer.unsent().isPresent()) {
                bucket.hint.clear();
            } else if (SOLD_OUT.equals(answer.code()) && !answer.staleSoldOut()) {
                bucket.hint.set();
            }
            return answer;
        } catch (Redis.NoReply e) {
            if (bucket.replies.get() == replies) {
                bucket.outages.incrementAndGet();
            }
            throw e;
        } finally {
            bucket.adapt(nanoTime.getAsLong() - sent);
        }
    }

    /** Remembers a SOLD_OUT briefly, because units can come back. */
    private final class Hint {
        private long expiry = nanoTime.getAsLong() - RECHECK_NANOS;
        private boolean rechecking;

        synchronized void set() {
            // Random, so that gateways do not all recheck at once.
            expiry = nanoTime.getAsLong() + ThreadLocalRandom.current().nextLong(MIN_HINT_NANOS, MAX_HINT_NANOS);
            rechecking = false;
        }

        synchronized void clear() {
            expiry = nanoTime.getAsLong() - RECHECK_NANOS;
        }

        synchronized boolean unexpired() {
            return nanoTime.getAsLong() - expiry < 0;
        }

        /** After the expiry one request rechecks, and the others are refused for a little longer. */
        synchronized boolean refuses() {
            long overdue = nanoTime.getAsLong() - expiry;
            if (overdue >= 0 && !rechecking) {
                rechecking = true;
                return false;
            }
            return overdue < RECHECK_NANOS;
        }
    }

    private final class Bucket {
        private final Hint hint = new Hint();
        private final AtomicInteger queued = new AtomicInteger();
        private final AtomicInteger replies = new AtomicInteger();
        /** Counts failed calls during which no other got a reply. Each one empties the queue. */
        private final AtomicInteger outages = new AtomicInteger();
        private int limit = (int) Math.max(1, Math.min(limits.redisTimeout().dividedBy(FLEET_ROUND), MAX_CALLS));
        /** The permits in circulation. They follow the limit as calls leave. */
        private int issued = limit;
        private final Semaphore permits = new Semaphore(issued, true);

        void enter() throws Shed {
            try {
                if (queued.incrementAndGet() > limits.maxQueued()) {
                    throw new Shed("the bucket's queue is full");
                }
                if (!permits.tryAcquire(limits.maxWait().toNanos(), TimeUnit.NANOSECONDS)) {
                    throw new Shed("Redis had no capacity within " + limits.maxWait().toMillis() + " ms");
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new Shed("interrupted in the queue");
            } finally {
                queued.decrementAndGet();
            }
        }

        /** A gateway does not know how many others there are, so it steers by latency. */
        synchronized void adapt(long tookNanos) {
            long timeout = limits.redisTimeout().toNanos();
            if (tookNanos > timeout / 2) {
                limit = Math.max(limit - 1, 1);
            } else if (tookNanos < timeout / 4 && permits.availablePermits() == 0) {
                limit = Math.min(limit + 1, MAX_CALLS);
            }
        }

        synchronized void leave() {
            int change = Integer.signum(limit - issued);
            issued += change;
            permits.release(1 + change);
        }
    }
}
