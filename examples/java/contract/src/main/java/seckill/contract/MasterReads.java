package seckill.contract;

import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/** Runs reads whose empty replies are acted upon. A replica that has not caught up would deny a winner's unit. */
final class MasterReads {
    /**
     * A code starts the reply, or follows a dash in "ERR Error running script". WRONGDATA is our scripts' reply to a
     * key of the wrong type. A permission that is missing inside a script has no code, and two wordings.
     */
    private static final Pattern REFUSAL_OF_A_MASTER = Pattern.compile(
            "(^|\\s-)(OOM|NOREPLICAS|MISCONF|NOPERM|WRONGTYPE|WRONGDATA)\\b"
            + "|ACL failure in script|The user executing the script can't");

    private MasterReads() { }

    /** Whether a master may give this error reply to a script that writes. */
    static boolean isRefusalOfAMaster(String reply) {
        return REFUSAL_OF_A_MASTER.matcher(reply).find();
    }

    /**
     * Fails unless a master has answered the reads. The proof comes first, because another thread may retire a
     * replica's connection at any time, and a later proof would then come from the new master.
     *
     * @param holdsAnyway accepts the results that a replica may give too
     */
    static <T> T run(Redis redis, Scope scope, Redis.Reads<T> reads, Predicate<T> holdsAnyway) throws Redis.Failure {
        return redis.onOneConnection(connection -> {
            Optional<Redis.Failure> doubt = doubtAbout(connection, scope);
            T result = reads.from(connection);
            if (doubt.isPresent() && !holdsAnyway.test(result)) {
                throw doubt.get();
            }
            return result;
        });
    }

    /** Empty if the node has proved to be a master. */
    private static Optional<Redis.Failure> doubtAbout(Redis connection, Scope scope) {
        try {
            if (connection.isMaster(scope.key(""))) {
                return Optional.empty();
            }
            return Optional.of(new Redis.Failure("the Redis node is a replica, which may lack the newest reservations: "
                    + "if this lasts, point the gateway's Redis address at the master"));
        } catch (Redis.Failure e) {
            return Optional.of(e);
        }
    }
}
