package seckill.shop;

import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.HashedWheelTimer;
import io.netty.util.Timer;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.data.redis.autoconfigure.ClientResourcesBuilderCustomizer;
import org.springframework.stereotype.Component;

/**
 * Makes Lettuce follow a failover. By default it keeps a connection to the old master forever, and waits up to 30
 * seconds between attempts to reconnect. When this class closes a connection, Lettuce resolves the name again.
 */
@Component
class RedisConnections implements ClientResourcesBuilderCustomizer, NettyCustomizer, AutoCloseable {
    private static final Duration MAX_RECONNECT_DELAY = Duration.ofSeconds(1);
    private static final long TICK_MILLIS = 10;

    private final long lifeMillis;
    private final AtomicLong closedCount = new AtomicLong();
    private final NettyCustomizer noHiddenRetries = new NoHiddenRetries();
    /** Excludes new connections, or every request would reconnect until the name has moved. */
    private final ChannelGroup renewable = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
    /** Lettuce's own timer would delay each renewal by up to 100 ms. */
    private final Timer timer =
            new HashedWheelTimer(new DefaultThreadFactory("redis-timer", true), TICK_MILLIS, TimeUnit.MILLISECONDS);

    RedisConnections(@Value("${shop.redis-connection-life}") Duration life) {
        if (life.toSeconds() < 1) {
            throw new IllegalArgumentException("shop.redis-connection-life must be at least 1s");
        }
        this.lifeMillis = life.toMillis();
    }

    @Override
    public void customize(ClientResources.Builder resources) {
        resources.nettyCustomizer(this)
                .timer(timer)
                .reconnectDelay(Delay.exponential(Duration.ZERO, MAX_RECONNECT_DELAY, 2, TimeUnit.MILLISECONDS));
    }

    /** Closes the connection at an idle moment late in its life. One to a server that hangs is never idle. */
    @Override
    public void afterChannelInitialized(Channel channel) {
        channel.closeFuture().addListener(closed -> closedCount.incrementAndGet());
        noHiddenRetries.afterChannelInitialized(channel);
        var loop = channel.eventLoop();
        // Random, so that gateways do not all reconnect at once.
        long oldAge = (long) (lifeMillis * ThreadLocalRandom.current().nextDouble(0.6, 0.8));
        List<Future<?>> tasks = List.of(
                loop.schedule(() -> renewable.add(channel), MAX_RECONNECT_DELAY.toMillis(), TimeUnit.MILLISECONDS),
                loop.scheduleWithFixedDelay(() -> closeIfIdle(channel), oldAge, TICK_MILLIS, TimeUnit.MILLISECONDS),
                loop.schedule(() -> channel.close(), lifeMillis, TimeUnit.MILLISECONDS));
        channel.closeFuture().addListener(closed -> tasks.forEach(task -> task.cancel(false)));
    }

    /** How many connections have ended. While it stays the same, a standalone client talks to one server. */
    long closedCount() {
        return closedCount.get();
    }

    /** Reconnects now, because the server is no longer the master. */
    void renew() {
        renewable.close();
    }

    @Override
    public void close() {
        timer.stop();
    }

    private static void closeIfIdle(Channel channel) {
        if (channel.pipeline().get(CommandHandler.class).getStack().isEmpty()) {
            channel.close();
        }
    }
}
