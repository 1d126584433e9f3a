package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class AdmissionTest {
    private static final Sale SALE = new Sale("10001", "88001", 1, 1, "secret");
    /** With this timeout, the limit starts at one call. */
    private static final Duration TIMEOUT = Duration.ofMillis(10);

    private final AtomicLong clock = new AtomicLong();
    private final AtomicInteger calls = new AtomicInteger();
    private final Semaphore replies = new Semaphore(0);
    private volatile List<?> reply = List.of(15L, "", 0L, "SOLD_OUT", 0L);
    private Admission admission = waitingFor(Duration.ofHours(1));

    @AfterEach
    void endCalls() {
        replies.release(100);
    }

    @Test
    void hintAnswersEverybodyButRetries() throws Exception {
        replies.release(2);
        assertFalse(reserve(false).local());
        assertTrue(reserve(false).local());
        assertFalse(reserve(true).local());
        assertEquals("INVALID_REQUEST", admission.reserve("a b", "q", false).answer().code());
        assertEquals(2, calls.get());
    }

    @Test
    void replayedSoldOutSetsNoHint() throws Exception {
        reply = List.of(15L, "", 0L, "SOLD_OUT", 1L);
        replies.release(2);
        reserve(false);
        assertFalse(reserve(false).local());
    }

    @Test
    void returnedUnitsSellOnceTheHintExpires() throws Exception {
        replies.release(3);
        reserve(false);
        restock();
        clock.addAndGet(Duration.ofMillis(400).toNanos());
        assertEquals("QUEUED", reserve(false).answer().code());
        assertEquals("QUEUED", reserve(false).answer().code());
    }

    @Test
    void queueIsBoundedAndLearnsOfTheSellout() throws Exception {
        start(false);
        var queued = start(false);
        var retry = start(true);
        assertThrows(Admission.Shed.class, () -> reserve(false));
        replies.release(2);
        assertTrue(queued.get().local());
        assertFalse(retry.get().local());
        assertEquals(2, calls.get());
    }

    @Test
    void requestThatGivesUpIsNeverSent() throws Exception {
        admission = waitingFor(Duration.ofMillis(1));
        start(false);
        assertThrows(Admission.Shed.class, () -> reserve(false));
        Thread.currentThread().interrupt();
        assertThrows(Admission.Shed.class, () -> reserve(false));
        assertTrue(Thread.interrupted());
        assertEquals(1, calls.get());
    }

    @Test
    void deadRedisEmptiesTheQueue() throws Exception {
        reply = null;
        var sent = start(false);
        var queued = start(false);
        replies.release(3);
        assertInstanceOf(Redis.NoReply.class, assertThrows(ExecutionException.class, sent::get).getCause());
        assertInstanceOf(Admission.Shed.class, assertThrows(ExecutionException.class, queued::get).getCause());
        restock();
        assertEquals("QUEUED", reserve(false).answer().code());
    }

    @Test
    void limitFollowsLatency() throws Exception {
        restock();
        replies.release();
        reserve(false);
        var first = start(false);
        var second = start(false);
        assertEquals(3, calls.get(), "two calls in flight after a quick reply");
        clock.addAndGet(TIMEOUT.toNanos());
        replies.release(2);
        first.get();
        second.get();
        start(false);
        start(false);
        assertEquals(4, calls.get(), "one call in flight after slow replies");
    }

    private void restock() {
        reply = List.of(0L, "id", 5L, "QUEUED", 0L, 1L, 2L);
    }

    private Admission.Outcome reserve(boolean retry) throws Redis.Failure {
        return admission.reserve("alice", "q-1", retry);
    }

    /** Returns once the request waits, in the queue or for Redis. */
    private Future<Admission.Outcome> start(boolean retry) throws InterruptedException {
        var task = new FutureTask<>(() -> reserve(retry));
        var thread = new Thread(task);
        thread.start();
        while (thread.isAlive() && LockSupport.getBlocker(thread) == null) {
            thread.join(1);
        }
        return task;
    }

    private Admission waitingFor(Duration maxWait) {
        var reservations = new Reservations(new HeldRedis(), SALE, Duration.ofMinutes(15));
        return new Admission(reservations::reserve, SALE, new Admission.Limits(TIMEOUT, maxWait, 2), clock::get);
    }

    /** Replies when the test allows it. */
    private final class HeldRedis implements Redis {
        @Override
        public List<?> run(Script script, List<String> keys, List<String> arguments) throws Failure {
            calls.incrementAndGet();
            replies.acquireUninterruptibly();
            if (reply == null) {
                throw new NoReply("timeout");
            }
            return reply;
        }

        @Override
        public List<String> fields(String key, String... names) {
            throw new AssertionError("no reservation is replayed");
        }

        @Override
        public String value(String key) {
            throw new AssertionError("no catalog is read");
        }

        @Override
        public <T> T onOneConnection(Reads<T> reads) throws Failure {
            return reads.from(this);
        }
    }
}
