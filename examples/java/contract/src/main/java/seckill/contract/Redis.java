package seckill.contract;

import java.util.List;
import java.util.regex.Pattern;

/** What the contract needs of a Redis client. Keys and values are plain UTF-8, and nothing is retried. */
public interface Redis {
    /** Runs a script once. Numbers of the reply are Longs, and texts are Strings. */
    List<?> run(Script script, List<String> keys, List<String> arguments) throws Failure;

    /** HMGET, from the master. A missing field is null. A failed read is never a {@link NoReply}. */
    List<String> fields(String key, String... names) throws Failure;

    /** GET, from the master. A missing key is null. */
    String value(String key) throws Failure;

    /**
     * Whether the node that answers this connection is a master. After a failover, an old connection may lead to a
     * replica that lacks the newest reservations. If it is none, retire every connection to that node.
     *
     * <p>The default runs a script that changes nothing, which a replica refuses with READONLY. Prefer the role in the
     * reply to HELLO, which also shows a replica to a login that may not write. An error that says nothing of the
     * node's role, such as LOADING or a proxy's own, is a failure.
     *
     * @param bucket what the keys of any one bucket start with
     */
    default boolean isMaster(String bucket) throws Failure {
        try {
            // No reservation has this id.
            run(Script.TRANSITION, List.of(bucket + "resv:?", bucket + "send_pending", bucket + "reservation_expiry"),
                    List.of("?", "ENQUEUED", Script.SERVER_TIME, "0", "", "", ""));
            return true;
        } catch (Failure e) {
            String reply = String.valueOf(e.getMessage());
            if (reply.contains("READONLY")) {
                return false;
            }
            if (MasterReads.isRefusalOfAMaster(reply)) {
                return true;
            }
            throw new Failure(reply); // never a NoReply, because the script changes nothing
        }
    }

    /**
     * Makes all calls of the reads on one connection, so that {@link #isMaster} speaks for the others. A client with
     * a pool must borrow one, and pass on a Redis that uses it. A client that reconnects silently must repeat the reads
     * after a reconnect. Only a client with one fixed connection may return {@code reads.from(this)}.
     */
    <T> T onOneConnection(Reads<T> reads) throws Failure;

    /** Calls that change nothing, and so may be repeated. */
    interface Reads<T> {
        /** Makes the calls on this connection only. */
        T from(Redis connection) throws Failure;
    }

    /** Redis gave no usable answer. Tell the buyer SYSTEM_BUSY, to ask again with the same request id. */
    class Failure extends Exception {
        /** The words in which Redis, or a proxy that checks scripts, refuses a script before it runs. */
        private static final Pattern REFUSAL = Pattern.compile("(NOSCRIPT|WRONGDATA|OOM|CROSSSLOT|MOVED|ASK|TRYAGAIN"
                + "|CLUSTERDOWN|MASTERDOWN|READONLY|NOREPLICAS|MISCONF|LOADING|BUSY|NOPERM|NOAUTH|WRONGPASS|DENIED"
                + "|ERR (max number of clients|unknown (sub)?command|bad lua script|eval/evalsha command keys))\\b");

        /**
         * What an error reply to a script means. One that we do not know is a {@link NoReply}, because a proxy reports
         * its own time-out so. A script that failed half way is not: a second call would only find its remains.
         */
        public static Failure ofErrorReply(String reply) {
            boolean known = REFUSAL.matcher(reply).lookingAt() || reply.contains("@user_script");
            return known ? new Failure(reply) : new NoReply(reply);
        }

        public Failure(String message) {
            super(message);
        }
    }

    /** A time-out, a lost connection or an unknown error reply: the script may have run. */
    class NoReply extends Failure {
        public NoReply(String message) {
            super(message);
        }
    }
}
