package seckill.contract;

import java.util.function.Predicate;

/** Runs reads whose empty replies are acted upon. A replica that has not caught up would deny a winner's unit. */
final class MasterReads {
    private MasterReads() { }

    /**
     * Fails unless a master has answered the reads. The proof comes first, because another thread may retire a
     * replica's connection at any time, and a later proof would then come from the new master.
     *
     * @param holdsAnyway accepts the results that a replica may give too
     */
    static <T> T run(Redis redis, Scope scope, Redis.Reads<T> reads, Predicate<T> holdsAnyway) throws Redis.Failure {
        return redis.onOneConnection(connection -> {
            boolean master = connection.isMaster(scope.key(""));
            T result = reads.from(connection);
            if (!master && !holdsAnyway.test(result)) {
                throw new Redis.Failure("the Redis node is a replica, which may lack the newest reservations: "
                        + "if this lasts, point the gateway's Redis address at the master");
            }
            return result;
        });
    }
}
