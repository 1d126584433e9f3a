package seckill.contract;

import java.util.Locale;

/** One stock bucket, and the names of its keys. */
public record Scope(String activity, String sku, long version, long bucket) {
    /** {@link PrefixedRedis} replaces it. */
    static final String DEFAULT_PREFIX = "seckill:";

    static String currentVersionKey(String activity) {
        return DEFAULT_PREFIX + "activity:" + activity + ":current_version";
    }

    public String tag() {
        return "a:" + activity + ":s:" + sku + ":v:" + version + ":b:" + bucket;
    }

    public String key(String suffix) {
        return DEFAULT_PREFIX + "{" + tag() + "}:" + suffix;
    }

    public String requestKey(String request) {
        return key(String.format(Locale.ROOT, "req:%03d", Ids.shard(request)));
    }

    public String userKey(String user) {
        return key("user:" + user);
    }

    public String reservationKey(String reservationId) {
        return key("resv:" + reservationId);
    }
}
