package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class SharedReadsTest {
    private final Semaphore turns = new Semaphore(0);
    private final Semaphore started = new Semaphore(0);
    private final Semaphore replies = new Semaphore(0);
    private final List<Set<String>> queries = new CopyOnWriteArrayList<>();
    private final SharedReads<String, Integer> reads = new SharedReads<>(turns::acquireUninterruptibly, keys -> {
        queries.add(Set.copyOf(keys));
        int number = queries.size();
        started.release();
        replies.acquireUninterruptibly();
        if (keys.contains("bug")) {
            throw new IllegalStateException("a bug");
        }
        return Map.of("query", number);
    });

    @Test
    void callersShareOnlyAQueryThatHasNotStarted() throws Exception {
        var first = call("a");
        var second = call("b");
        turns.release();
        started.acquire();
        var late = call("a");
        turns.release();
        replies.release(2);
        assertEquals(List.of(1, 1, 2), List.of(first.get(), second.get(), late.get()));
        assertEquals(List.of(Set.of("a", "b"), Set.of("a")), queries);
    }

    @Test
    void anUncheckedExceptionLeavesNobodyWaiting() throws Exception {
        call("bug");
        var other = call("a");
        turns.release();
        replies.release();
        assertInstanceOf(Redis.Failure.class, assertThrows(ExecutionException.class, other::get).getCause());
    }

    /** Returns once the caller waits. */
    private FutureTask<Integer> call(String key) throws InterruptedException {
        var task = new FutureTask<>(() -> reads.get(List.of(key)).get("query"));
        var thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        while (thread.getState() != Thread.State.WAITING) {
            Thread.sleep(1);
        }
        return task;
    }
}
