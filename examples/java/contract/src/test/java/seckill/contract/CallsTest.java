package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static seckill.contract.Vectors.find;
import static seckill.contract.Vectors.list;
import static seckill.contract.Vectors.text;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Queue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.JsonNode;

/** The library must make exactly the calls that the vectors recorded on a real Redis, and understand the replies. */
class CallsTest {
    private static final Sale SALE = new Sale("10001", "88001", 7, 1, "change me");
    private static final long RESERVED_AT = (Long) list(find("calls", "about", "accepted"), "reply").get(5);

    private final Recording redis = new Recording();
    private final Reservations reservations = new Reservations(redis, SALE, Duration.ofMinutes(15));
    private final Marks marks = new Marks(redis);

    @AfterEach
    void everyExpectedCallWasMade() {
        assertEquals(List.of(), List.copyOf(redis.expected));
    }

    @Test
    void anAcceptedRequestIsOneCallAndHasAMessage() throws Redis.Failure {
        redis.expect("accepted");
        assertEquals(Optional.of(message("alice", "q-1")), reservations.reserve("alice", "q-1").unsent());
    }

    @ParameterizedTest
    @CsvSource({
        "too early,                              alice, q-early, ACTIVITY_NOT_STARTED",
        "too late,                               alice, q-late,  ACTIVITY_ENDED",
        "the same user again,                    alice, q-2,     USER_ALREADY_RESERVED",
        "repeated after its order was cancelled, alice, q-1,     ORDER_CANCELLED",
        "another user's request id,              bob,   q-1,     REQUEST_ID_CONFLICT",
        "sold out,                               dave,  q-5,     SOLD_OUT",
        "another user's reservation id,          erin,  q-6,     RESERVATION_ID_CONFLICT",
        "paused,                                 erin,  q-8,     ACTIVITY_NOT_ACTIVE",
        "another version,                        erin,  q-9,     VERSION_MISMATCH",
        "a user id with all its punctuation passes the check of arguments, id:/a.b+c@d=, q-11, VERSION_MISMATCH",
    })
    void aRefusalSendsNothing(String call, String user, String request, String code) throws Redis.Failure {
        redis.expect(call);
        var answer = reservations.reserve(user, request);
        assertEquals(code, answer.code());
        assertEquals(Optional.empty(), answer.unsent());
    }

    @ParameterizedTest
    @CsvSource({
        "no such sale,                       alice, q-1,",
        "the stock does not add up,          erin,  q-7,",
        "repeated,                           alice, q-1,",
        "repeated after its result was lost, bob,   q-3, RESERVED",
    })
    void damagedDataIsNeverQueued(String call, String user, String request, String status) {
        redis.expect(call);
        redis.status = status;
        assertThrows(Redis.Failure.class, () -> reservations.reserve(user, request));
    }

    @ParameterizedTest
    @CsvSource({"RESERVED, QUEUED", "ORDER_CREATED, ORDER_CREATED", "REJECTED, RELEASING", "RELEASED, RELEASED"})
    void aRepeatTellsThePresentStateAndSendsNothing(String status, String code) throws Redis.Failure {
        redis.expect("repeated");
        redis.status = status;
        var expected = new Reservations.Answer(code, SALE.reservationId("alice", "q-1"));
        assertEquals(expected, reservations.reserve("alice", "q-1"));
    }

    @Test
    void afterALostReplyTheSameIdsFindTheReservation() throws Redis.Failure {
        redis.expect("accepted", "repeated");
        redis.repliesToLose = 1;
        assertEquals(Optional.of(message("alice", "q-1")), reservations.reserve("alice", "q-1").unsent());
    }

    @Test
    void thereIsNoThirdAttempt() {
        redis.expect("accepted", "repeated");
        redis.repliesToLose = 2;
        assertThrows(Redis.NoReply.class, () -> reservations.reserve("alice", "q-1"));
    }

    @Test
    void anInvalidIdNeverReachesRedis() throws Redis.Failure {
        assertEquals("INVALID_REQUEST", reservations.reserve("müller", "q-1").code());
        assertEquals("INVALID_REQUEST", reservations.reserve("alice", "x".repeat(129)).code());
    }

    @Test
    void marksOfAnOrder() throws Redis.Failure {
        redis.expect("sent", "ordered", "delivered twice");
        marks.enqueued(message("alice", "q-1"), "broker-a", 3, 1207, "7F00000100002A9F00000000000A4F10");
        marks.orderCreated(message("alice", "q-1"), "o-1");
        marks.orderCreated(message("alice", "q-1"), "o-1");
    }

    @Test
    void aConsumerThatOvertakesTheGatewayTakesBothSteps() throws Redis.Failure {
        redis.expect("the send timed out", "rejected before it is marked as sent",
                "the consumer marks it as sent", "rejected");
        marks.sendUnknown(message("bob", "q-3"), "send_failed");
        marks.rejected(message("bob", "q-3"), "out_of_stock");
    }

    private static OrderMessage message(String user, String request) {
        return OrderMessage.of(SALE.scopeOf(user), SALE.reservationId(user, request), user, request, RESERVED_AT);
    }

    private static final class Recording implements Redis {
        final Queue<String> expected = new ArrayDeque<>();
        int repliesToLose;
        String status = "RESERVED";

        void expect(String... calls) {
            expected.addAll(List.of(calls));
        }

        @Override
        public List<?> run(Script script, List<String> keys, List<String> arguments) throws NoReply {
            JsonNode call = find("calls", "about", expected.remove());
            String file = "lua/" + script.name().toLowerCase(Locale.ROOT) + ".lua";
            List<Object> argv = list(call, "argv");
            argv.set(list(find("scripts", "script", file), "argv").indexOf("now_ms"), "0");
            assertEquals(text(call, "script"), file);
            assertEquals(list(call, "keys"), keys);
            assertEquals(argv, arguments);
            if (repliesToLose-- > 0) {
                throw new NoReply("lost");
            }
            return list(call, "reply");
        }

        @Override
        public List<String> fields(String key, String... names) {
            return Arrays.asList(status, String.valueOf(RESERVED_AT), null);
        }

        @Override
        public String value(String key) {
            throw new AssertionError("no catalog is read");
        }

        @Override
        public <T> T onOneConnection(Reads<T> reads) throws Failure {
            return reads.from(this);
        }
    }
}
