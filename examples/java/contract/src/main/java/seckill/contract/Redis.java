package seckill.contract;

import java.util.List;

/** What the contract needs of a Redis client. Keys and values are plain UTF-8, and nothing is retried. */
public interface Redis {
    /** Runs a script once. Numbers of the reply are Longs, and texts are Strings. */
    List<?> run(Script script, List<String> keys, List<String> arguments) throws Failure;

    /** HMGET, from the master. A missing field is null. A failed read is never a {@link NoReply}. */
    List<String> fields(String key, String... names) throws Failure;

    /** Redis gave no usable answer. Tell the buyer SYSTEM_BUSY, to ask again with the same request id. */
    class Failure extends Exception {
        public Failure(String message) {
            super(message);
        }
    }

    /** A time-out or a lost connection: the script may have run. */
    class NoReply extends Failure {
        public NoReply(String message) {
            super(message);
        }
    }
}
