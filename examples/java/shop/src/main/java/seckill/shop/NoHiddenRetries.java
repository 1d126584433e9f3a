package seckill.shop;

import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;

/**
 * Fails the unanswered commands of a connection that closes. Lettuce would repeat them after the reconnect. The gateway
 * would take the reply for a buyer's repeat, and leave the message to the daemon.
 *
 * <p>Lettuce's options do not help: replayFilter misses commands that were already written, and autoReconnect(false)
 * leaves the connection closed for good. {@link RedisConnections} installs this class.
 */
class NoHiddenRetries implements NettyCustomizer {
    @Override
    public void afterChannelInitialized(Channel channel) {
        CommandHandler handler = channel.pipeline().get(CommandHandler.class);
        channel.closeFuture().addListener(closed -> handler.drainQueue().forEach(command ->
                command.completeExceptionally(new RedisConnectionException("connection closed before the reply"))));
    }
}
