package seckill.shop;

import java.util.Optional;
import seckill.contract.OrderMessage;

/** Sends an order message once. A retry could store a copy that the daemon does not expect. */
interface Sender {
    /** Where a broker has stored a message. */
    record Position(String broker, int queueId, long queueOffset, String offsetMsgId) {}

    /**
     * Returns when a broker has acknowledged the message, with its position if the client tells it. After an exception
     * the message may still be stored, even later.
     */
    Optional<Position> send(OrderMessage message) throws Exception;
}
