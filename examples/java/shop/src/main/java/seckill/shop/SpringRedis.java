package seckill.shop;

import io.lettuce.core.RedisCommandExecutionException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.stereotype.Component;
import seckill.contract.Redis;
import seckill.contract.Script;

/** Connects the contract to Spring Data Redis. A plain RedisTemplate would write serialized Java objects. */
@Component
class SpringRedis implements Redis {
    private final StringRedisTemplate template;
    private final Map<Script, RedisScript<?>> scripts = new EnumMap<>(Script.class);

    SpringRedis(StringRedisTemplate template) {
        this.template = template;
        for (Script script : Script.values()) {
            scripts.put(script, RedisScript.of(script.source(), List.class));
        }
    }

    @Override
    public List<?> run(Script script, List<String> keys, List<String> arguments) throws Failure {
        try {
            // Spring sends EVALSHA, and EVAL after a NOSCRIPT.
            return (List<?>) template.execute(scripts.get(script), keys, arguments.toArray());
        } catch (DataAccessException e) {
            String cause = e.getMostSpecificCause().toString();
            throw e.contains(RedisCommandExecutionException.class) ? new Failure(cause) : new NoReply(cause);
        }
    }

    @Override
    public List<String> fields(String key, String... names) throws Failure {
        try {
            return template.<String, String>opsForHash().multiGet(key, List.of(names));
        } catch (DataAccessException e) {
            throw new Failure(e.getMostSpecificCause().toString());
        }
    }
}
