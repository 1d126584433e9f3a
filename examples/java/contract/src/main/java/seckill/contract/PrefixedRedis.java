package seckill.contract;

import java.util.List;

/** Applies the daemon's setting redis.key_prefix to every key. */
public final class PrefixedRedis implements Redis {
    private final Redis redis;
    private final String prefix;

    /** The prefix replaces "seckill:". */
    public PrefixedRedis(Redis redis, String prefix) {
        if (prefix.isEmpty() || prefix.contains("{") || prefix.contains("}")) {
            throw new IllegalArgumentException("the key prefix must not be empty or contain braces: " + prefix);
        }
        this.redis = redis;
        this.prefix = prefix;
    }

    @Override
    public List<?> run(Script script, List<String> keys, List<String> arguments) throws Failure {
        return redis.run(script, keys.stream().map(this::prefixed).toList(), arguments);
    }

    @Override
    public List<String> fields(String key, String... names) throws Failure {
        return redis.fields(prefixed(key), names);
    }

    @Override
    public String value(String key) throws Failure {
        return redis.value(prefixed(key));
    }

    @Override
    public boolean isMaster(String bucket) throws Failure {
        return redis.isMaster(prefixed(bucket));
    }

    @Override
    public <T> T onOneConnection(Reads<T> reads) throws Failure {
        return redis.onOneConnection(connection -> reads.from(new PrefixedRedis(connection, prefix)));
    }

    private String prefixed(String key) {
        return prefix + key.substring(Scope.DEFAULT_PREFIX.length());
    }
}
