package seckill.contract;

import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Lets concurrent callers share a query. The first waits for its turn, and then reads the keys of all who have joined
 * meanwhile. Nobody joins a query that has started, so no result is older than its caller.
 */
final class SharedReads<K, V> {
    /** Waits until a query may start. */
    @FunctionalInterface
    interface Turn {
        void await() throws Redis.Failure;
    }

    /** One query, which must end in bounded time. */
    @FunctionalInterface
    interface Read<K, V> {
        Map<K, V> all(Set<K> keys) throws Redis.Failure;
    }

    private final Turn turn;
    private final Read<K, V> read;
    private Batch<K, V> open;

    private record Batch<K, V>(Set<K> keys, CompletableFuture<Map<K, V>> result) { }

    SharedReads(Turn turn, Read<K, V> read) {
        this.turn = turn;
        this.read = read;
    }

    /** The result also has the keys of other callers. */
    Map<K, V> get(Collection<K> keys) throws Redis.Failure {
        Batch<K, V> batch;
        boolean first;
        synchronized (this) {
            first = open == null;
            if (first) {
                open = new Batch<>(new HashSet<>(), new CompletableFuture<>());
            }
            batch = open;
            batch.keys().addAll(keys);
        }
        if (first) {
            run(batch);
        }
        try {
            return batch.result().join();
        } catch (CompletionException e) {
            throw new Redis.Failure(e.getCause().getMessage());
        }
    }

    private void run(Batch<K, V> batch) {
        try {
            closeAtItsTurn();
            batch.result().complete(read.all(batch.keys()));
        } catch (Redis.Failure e) {
            batch.result().completeExceptionally(e);
        } finally {
            if (!batch.result().isDone()) { // After an unchecked exception, the others must not wait forever.
                batch.result().completeExceptionally(new Redis.Failure("a shared query has failed"));
            }
        }
    }

    private void closeAtItsTurn() throws Redis.Failure {
        try {
            turn.await();
        } finally {
            synchronized (this) {
                open = null;
            }
        }
    }
}
