package seckill.contract;

import java.io.IOException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/** The body of an order message. Its key is {@link #messageId}. */
public record OrderMessage(
        int schemaVersion, String messageId, String reservationId, String requestId, String activityId,
        String skuId, String userId, long activityVersion, long bucketId, long reservedAtMs) {

    static final int SCHEMA_VERSION = 1;

    // Not the application's mapper, whose settings could rename fields or write longs as strings.
    private static final JsonMapper JSON =
            JsonMapper.builder().propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE).build();

    static OrderMessage of(Scope scope, String reservationId, String user, String request, long reservedAtMs) {
        return new OrderMessage(SCHEMA_VERSION, Ids.messageId(reservationId), reservationId, request,
                scope.activity(), scope.sku(), user, scope.version(), scope.bucket(), reservedAtMs);
    }

    /** Reads a body. Do not acknowledge one that fails here: as a dead letter it reaches a person. */
    public static OrderMessage parse(byte[] body) throws IOException {
        OrderMessage message;
        try {
            message = JSON.readValue(body, OrderMessage.class);
        } catch (JacksonException e) {
            throw new IOException(e);
        }
        if (message == null || message.schemaVersion != SCHEMA_VERSION) {
            throw new IOException("not an order message of schema_version " + SCHEMA_VERSION);
        }
        if (!Ids.isValid(message.reservationId) || !Ids.messageId(message.reservationId).equals(message.messageId)) {
            throw new IOException("reservation_id is invalid or does not match message_id");
        }
        return message;
    }

    public byte[] body() throws IOException {
        return JSON.writeValueAsBytes(this);
    }

    public Scope scope() {
        return new Scope(activityId, skuId, activityVersion, bucketId);
    }

    /** Leaves the user out. */
    @Override
    public String toString() {
        return messageId;
    }
}
