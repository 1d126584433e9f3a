package seckill.shop;

import io.lettuce.core.RedisCommandExecutionException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.stereotype.Component;
import seckill.contract.Redis;
import seckill.contract.Script;

/** Connects the contract to Spring Data Redis. A plain RedisTemplate would write serialized Java objects. */
@Component
class SpringRedis implements Redis {
    private final StringRedisTemplate template;
    private final RedisConnections connections;
    private final Map<Script, RedisScript<?>> scripts = new EnumMap<>(Script.class);

    SpringRedis(StringRedisTemplate template, RedisConnections connections) {
        this.template = template;
        this.connections = connections;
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
            if (e.getMostSpecificCause() instanceof RedisCommandExecutionException reply) {
                if (reply.getMessage().startsWith("READONLY")) {
                    connections.renew();
                }
                throw Failure.ofErrorReply(withRemedy(reply.getMessage()));
            }
            throw new NoReply(e.getMostSpecificCause().toString());
        }
    }

    @Override
    public List<String> fields(String key, String... names) throws Failure {
        try {
            return template.<String, String>opsForHash().multiGet(key, List.of(names));
        } catch (DataAccessException e) {
            throw new Failure(withRemedy(e.getMostSpecificCause().toString()));
        }
    }

    @Override
    public String value(String key) throws Failure {
        try {
            return template.opsForValue().get(key);
        } catch (DataAccessException e) {
            throw new Failure(withRemedy(e.getMostSpecificCause().toString()));
        }
    }

    @Override
    public boolean isMaster(String bucket) throws Failure {
        if (!isStandalone()) {
            return true; // The replicas of a cluster redirect reads.
        }

        String role = role();
        if (role == null) {
            return Redis.super.isMaster(bucket);
        }

        boolean master = role.equals("master");
        if (!master) {
            connections.renew();
        }
        return master;
    }

    /** All threads share one connection, which Lettuce replaces silently. Reads that may span two are repeated. */
    @Override
    public <T> T onOneConnection(Reads<T> reads) throws Failure {
        for (int attempt = 0; attempt < 2; attempt++) {
            long closedBefore = connections.closedCount();
            T result = reads.from(this);
            if (!isStandalone() || connections.closedCount() == closedBefore) {
                return result;
            }
        }
        throw new Failure("the connection to Redis keeps closing");
    }

    /** Null if HELLO is refused or names no role, as behind some proxies. Every login may send it. */
    private String role() throws Failure {
        try (var connection = (LettuceConnection) template.getRequiredConnectionFactory().getConnection()) {
            return (String) connection.execute("HELLO", new RoleOutput());
        } catch (DataAccessException e) {
            if (e.getMostSpecificCause() instanceof RedisCommandExecutionException) {
                return null;
            }
            throw new Failure(e.getMostSpecificCause().toString());
        }
    }

    private boolean isStandalone() {
        return template.getConnectionFactory() instanceof LettuceConnectionFactory factory && !factory.isClusterAware();
    }

    /** A cluster may stand behind one address. A standalone client then sells only the buckets of one node. */
    private String withRemedy(String error) {
        if (isStandalone() && (error.contains("MOVED ") || error.contains("ASK "))) {
            return error + ": Redis is a cluster, and this client reaches only one node: add the profile cluster";
        }
        return error;
    }
}
