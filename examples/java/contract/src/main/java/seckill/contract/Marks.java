package seckill.contract;

import java.util.List;

/**
 * Notes in Redis how far a reservation has come. A failed mark needs no remedy: the daemon catches up. A reservation
 * that is gone or further on is no failure.
 */
public final class Marks {
    private static final long ILLEGAL_TRANSITION = 3;
    private static final long ID_CONFLICT = 4;
    private static final long RESEND_AFTER_MS = 1000;

    private final Redis redis;

    public Marks(Redis redis) {
        this.redis = redis;
    }

    /** The broker answered SEND_OK. With the position, the daemon finds the message without a search. */
    public void enqueued(OrderMessage message, String broker, int queueId, long queueOffset, String offsetMsgId)
            throws Redis.Failure {
        transition(message, "ENQUEUED", "", "", broker + "," + queueId + "," + queueOffset + "," + offsetMsgId);
    }

    /** The broker acknowledged the message, and the client does not say where it lies, as with the gRPC SDK. */
    public void enqueued(OrderMessage message) throws Redis.Failure {
        transition(message, "ENQUEUED", "", "", "");
    }

    /** The send ended in any other way. The daemon sends again. */
    public void sendUnknown(OrderMessage message, String cause) throws Redis.Failure {
        transition(message, "SEND_UNKNOWN", "", cause, "");
    }

    /** The order is committed. */
    public void orderCreated(OrderMessage message, String orderId) throws Redis.Failure {
        decided(message, "ORDER_CREATED", orderId, "");
    }

    /** A committed claim excludes the order. The daemon gives the unit back. */
    public void rejected(OrderMessage message, String cause) throws Redis.Failure {
        decided(message, "REJECTED", "", cause);
    }

    private void decided(OrderMessage message, String target, String orderId, String cause) throws Redis.Failure {
        List<?> reply = transition(message, target, orderId, cause, "");
        if ((Long) reply.get(0) == ILLEGAL_TRANSITION && List.of("RESERVED", "SEND_UNKNOWN").contains(reply.get(1))) {
            // The consumer has overtaken the gateway's mark. The message in its hand proves the send.
            transition(message, "ENQUEUED", "", "", "");
            transition(message, target, orderId, cause, "");
        }
    }

    private List<?> transition(OrderMessage message, String target, String orderId, String cause, String position)
            throws Redis.Failure {
        Scope scope = message.scope();
        String id = message.reservationId();
        long resendAtMs = target.equals("SEND_UNKNOWN") ? message.reservedAtMs() + RESEND_AFTER_MS : 0;
        List<?> reply = redis.run(Script.TRANSITION,
                List.of(scope.reservationKey(id), scope.key("send_pending"), scope.key("reservation_expiry")),
                List.of(id, target, Script.SERVER_TIME, String.valueOf(resendAtMs), message.messageId(), orderId,
                        cause, position));
        if ((Long) reply.get(0) == ID_CONFLICT) {
            throw new Redis.Failure("reservation " + id + " already has another message or order");
        }
        return reply;
    }
}
