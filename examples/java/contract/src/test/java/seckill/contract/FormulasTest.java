package seckill.contract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static seckill.contract.Vectors.number;
import static seckill.contract.Vectors.section;
import static seckill.contract.Vectors.text;

import java.io.IOException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

class FormulasTest {
    private static final Locale USUAL = Locale.getDefault();

    /** Turkish lowers I to a dotless letter, and the extension selects Arabic digits. */
    @BeforeAll
    static void useAnAwkwardLocale() {
        Locale.setDefault(Locale.forLanguageTag("tr-u-nu-arab"));
    }

    @AfterAll
    static void restoreTheLocale() {
        Locale.setDefault(USUAL);
    }

    @Test
    void identifiers() {
        for (JsonNode row : section("identifiers")) {
            assertEquals(row.required("valid").booleanValue(), Ids.isValid(text(row, "id")), row::toString);
        }
    }

    @Test
    void saleIds() {
        for (JsonNode row : section("sale_ids")) {
            String id = text(row, "id");
            assertEquals(row.required("valid").booleanValue(), Ids.isValidActivityOrSku(id), row::toString);
            if (Ids.isValidActivityOrSku(id)) {
                var sale = new Sale(text(row, "activity_id"), text(row, "sku_id"), 1, number(row, "buckets"),
                        text(row, "secret"));
                String user = text(row, "user_id");
                assertEquals(text(row, "reservation_id"), sale.reservationId(user, text(row, "request_id")));
                assertEquals(number(row, "bucket_id"), sale.scopeOf(user).bucket());
            }
        }
    }

    @Test
    void userIds() {
        for (JsonNode row : section("user_ids")) {
            String user = text(row, "id");
            assertEquals(row.required("valid").booleanValue(), Ids.isValidUser(user), row::toString);
            if (Ids.isValidUser(user)) {
                var sale = new Sale(text(row, "activity_id"), text(row, "sku_id"), 1, number(row, "buckets"),
                        text(row, "secret"));
                assertEquals(text(row, "reservation_id"), sale.reservationId(user, text(row, "request_id")));
                assertEquals(number(row, "bucket_id"), sale.scopeOf(user).bucket());
            }
        }
    }

    @Test
    void reservations() {
        for (JsonNode row : section("reservations")) {
            var sale = new Sale(text(row, "activity_id"), text(row, "sku_id"), 1, 1, text(row, "secret"));
            String id = sale.reservationId(text(row, "user_id"), text(row, "request_id"));
            assertEquals(text(row, "reservation_id"), id);
            assertEquals(text(row, "message_id"), Ids.messageId(id));
        }
    }

    @Test
    void secrets() throws Redis.Failure {
        for (JsonNode row : section("secrets")) {
            String activity = text(row, "activity_id");
            long version = number(row, "activity_version");
            Map<Long, String> newKeys = new HashMap<>();
            row.path("new_keys").forEachEntry((from, key) -> newKeys.put(Long.valueOf(from), key.stringValue()));
            var redis = new FakeRedis();
            redis.open(new Scope(activity, "88001", version, 0), "buckets", "1");
            Sale sale = new RedisCatalog(redis, activity, text(row, "key"), newKeys).listing("88001").orElseThrow().onSale();
            byte[] secret = HexFormat.of().parseHex(text(row, "secret_hex"));
            assertEquals(Ids.reservationId(secret, activity, "88001", "alice", "q-1"), sale.reservationId("alice", "q-1"));
        }
    }

    @Test
    void shards() {
        for (JsonNode row : section("shards")) {
            assertEquals(number(row, "shard"), Ids.shard(text(row, "request_id")), row::toString);
        }
    }

    @Test
    void buckets() {
        for (JsonNode row : section("buckets")) {
            var sale = new Sale(text(row, "activity_id"), text(row, "sku_id"), 1, number(row, "buckets"), "any");
            assertEquals(number(row, "bucket_id"), sale.scopeOf(text(row, "user_id")).bucket(), row::toString);
        }
    }

    @Test
    void scopes() {
        for (JsonNode row : section("scopes")) {
            Scope scope = scope(row);
            assertEquals(text(row, "tag"), scope.tag());
            row.required("keys").forEachEntry((name, key) -> assertEquals(key.stringValue(), switch (name) {
                case "req" -> scope.requestKey(text(row, "request_id"));
                case "user" -> scope.userKey(text(row, "user_id"));
                case "resv" -> scope.reservationKey(text(row, "reservation_id"));
                default -> scope.key(name);
            }));
        }
    }

    @Test
    void requestResults() throws Redis.Failure {
        for (JsonNode row : section("request_results")) {
            String packed = text(row, "packed");
            if (row.required("valid").booleanValue()) {
                var expected = new RequestResult(number(row, "code"), text(row, "reservation_id"),
                        number(row, "remaining"), text(row, "status"), text(row, "user_id"));
                assertEquals(expected, RequestResult.unpack(packed));
            } else {
                assertThrows(Redis.Failure.class, () -> RequestResult.unpack(packed), packed);
            }
        }
    }

    @Test
    void messages() throws IOException {
        for (JsonNode row : section("messages")) {
            JsonNode fields = row.required("fields");
            var message = OrderMessage.of(scope(fields), text(fields, "reservation_id"), text(fields, "user_id"),
                    text(fields, "request_id"), number(fields, "reserved_at_ms"));
            assertEquals(text(row, "key"), message.messageId());
            assertEquals(text(row, "body"), new String(message.body(), UTF_8));
            assertEquals(message, OrderMessage.parse(text(row, "body").replace("{", "{\"new\":1,").getBytes(UTF_8)));
        }
    }

    @Test
    void refusedMessages() {
        for (JsonNode row : section("refused_messages")) {
            assertThrows(IOException.class, () -> OrderMessage.parse(text(row, "body").getBytes(UTF_8)), row::toString);
        }
    }

    private static Scope scope(JsonNode row) {
        return new Scope(text(row, "activity_id"), text(row, "sku_id"),
                number(row, "activity_version"), number(row, "bucket_id"));
    }
}
