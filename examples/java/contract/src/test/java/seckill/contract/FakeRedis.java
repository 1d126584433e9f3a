package seckill.contract;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Holds keys for the rules that only read. It runs no script: reserve.lua always refuses as a paused bucket does. */
final class FakeRedis implements Redis {
    private static final String FAR_FUTURE = "9000000000000";

    private final Map<String, Map<String, String>> hashes = new HashMap<>();
    private final Map<String, String> values = new HashMap<>();
    private int reads;
    private String scriptError;

    /** Creates a complete meta, and makes its version current. */
    void open(Scope scope, String... moreFields) {
        put(scope.key("meta"), "activity_id", "a", "sku_id", "s", "bucket_id", "0", "version", "1", "state", "ACTIVE",
                "starts_at_ms", "0", "ends_at_ms", FAR_FUTURE, "retention_until_ms", FAR_FUTURE, "schema_version", "1");
        put(scope.key("meta"), moreFields);
        set(Scope.currentVersionKey(scope.activity()), Long.toString(scope.version()));
    }

    void put(String key, String... fields) {
        for (int i = 0; i < fields.length; i += 2) {
            hashes.computeIfAbsent(key, absent -> new HashMap<>()).put(fields[i], fields[i + 1]);
        }
    }

    void set(String key, String value) {
        values.put(key, value);
    }

    void lose(Scope scope) {
        hashes.keySet().removeIf(key -> key.contains(scope.tag()));
    }

    /** Answers every script with this error reply. */
    void refuseScripts(String reply) {
        scriptError = reply;
    }

    int reads() {
        return reads;
    }

    @Override
    public List<?> run(Script script, List<String> keys, List<String> arguments) throws Failure {
        if (scriptError != null) {
            throw Failure.ofErrorReply(scriptError);
        }
        return List.of(13L, "", -1L, "ACTIVITY_NOT_ACTIVE", 0L);
    }

    @Override
    public List<String> fields(String key, String... names) {
        reads++;
        return Arrays.stream(names).map(new HashMap<>(hashes.getOrDefault(key, Map.of()))::get).toList();
    }

    @Override
    public String value(String key) {
        reads++;
        return values.get(key);
    }

    @Override
    public <T> T onOneConnection(Reads<T> reads) throws Failure {
        return reads.from(this);
    }
}
