package seckill.contract;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Takes units of one sale. It never gives one back: only the daemon may. Safe for concurrent use. */
public final class Reservations {
    /** The reason of the fence and the release of a reservation whose order the shop has deleted. */
    static final String ROLLED_BACK = "order_rolled_back";

    private static final long SOLD_OUT = 15;
    private static final long CONFIG_MISSING = 17;
    private static final long INVARIANT_VIOLATION = 19;
    private static final String[] META_FIELDS = {"activity_id", "sku_id", "bucket_id", "version", "state",
        "starts_at_ms", "ends_at_ms", "retention_until_ms", "schema_version"};

    /**
     * What to tell the buyer.
     *
     * @param code QUEUED, ORDER_CREATED, RELEASING, RELEASED, or a refusal such as SOLD_OUT or ORDER_CANCELLED
     * @param unsent the message to send now; only the call that took the unit has one
     * @param staleSoldOut whether reserve replayed an earlier SOLD_OUT, which says nothing about the stock now
     */
    public record Answer(String code, String reservationId, Optional<OrderMessage> unsent, boolean staleSoldOut) {
        public Answer(String code, String reservationId, Optional<OrderMessage> unsent) {
            this(code, reservationId, unsent, false);
        }

        Answer(String code, String reservationId) {
            this(code, reservationId, Optional.empty());
        }
    }

    private final Redis redis;
    private final Sale sale;
    private final Duration ttl;
    private final long requestedVersion;

    /** After ttl, the daemon looks for a reservation's order. */
    public Reservations(Redis redis, Sale sale, Duration ttl) {
        this(redis, sale, ttl, sale.version());
    }

    /** With a version other than the sale's, the script replays earlier requests and refuses new ones. */
    Reservations(Redis redis, Sale sale, Duration ttl, long requestedVersion) {
        this.redis = redis;
        this.sale = sale;
        this.ttl = ttl;
        this.requestedVersion = requestedVersion;
    }

    /** Takes a unit for the user. Repeating the request takes no second one. */
    public Answer reserve(String user, String request) throws Redis.Failure {
        if (!Ids.isValidUser(user) || !Ids.isValid(request)) {
            return new Answer("INVALID_REQUEST", "");
        }
        try {
            return attempt(user, request, false);
        } catch (Redis.NoReply e) {
            return attempt(user, request, true); // The same ids find the unit if it was taken.
        }
    }

    /** Tells what became of a request in this version, as far as Redis knows. {@link Purchases} searches further. */
    public Answer lookUp(String user, String request) throws Redis.Failure {
        if (!Ids.isValidUser(user) || !Ids.isValid(request)) {
            return new Answer("INVALID_REQUEST", "");
        }
        return MasterReads.run(redis, sale.scopeOf(user),
                connection -> new Reservations(connection, sale, ttl).read(user, request),
                answer -> Finding.of(answer, true).atLeast(Finding.Rank.QUEUED));
    }

    private Answer read(String user, String request) throws Redis.Failure {
        boolean complete = hasMeta(user);
        Optional<Answer> found = find(user, request);
        if (found.isEmpty() && !complete) {
            throw new Redis.Failure(sale.scopeOf(user).tag() + " is missing in Redis: run reconciler status");
        }
        return found.orElse(new Answer("NOT_FOUND", ""));
    }

    /** Whether the user's bucket can sell. If not, a missing request proves nothing. */
    boolean hasMeta(String user) throws Redis.Failure {
        return redis.fields(sale.scopeOf(user).key("meta"), META_FIELDS).stream().allMatch(Objects::nonNull);
    }

    /** The request's reservation or stored refusal. It fails if what Redis holds proves neither. */
    Optional<Answer> find(String user, String request) throws Redis.Failure {
        Scope scope = sale.scopeOf(user);
        String id = sale.reservationId(user, request);
        boolean reserved = redis.fields(scope.reservationKey(id), "status").get(0) != null;
        String packed = redis.fields(scope.requestKey(request), request).get(0);
        RequestResult result = packed == null ? null : RequestResult.unpack(packed);
        if (result != null && result.user().equals(user) && (!reserved || result.code() == RequestResult.ACCEPTED)) {
            return Optional.of(presentState(result, request, false));
        }
        if (reserved) {
            var unproven = new RequestResult(RequestResult.ACCEPTED, id, -1, "QUEUED", user);
            return Optional.of(presentState(unproven, request, false));
        }
        return Optional.empty();
    }

    private Answer attempt(String user, String request, boolean replyWasLost) throws Redis.Failure {
        Scope scope = sale.scopeOf(user);
        String id = sale.reservationId(user, request);
        List<?> reply = redis.run(Script.RESERVE,
                List.of(scope.key("meta"), scope.key("stock"), scope.requestKey(request), scope.userKey(user),
                        scope.reservationKey(id), scope.key("send_pending"), scope.key("reservation_expiry"),
                        scope.key("soldout")),
                List.of(request, id, scope.activity(), scope.sku(), user, String.valueOf(requestedVersion),
                        String.valueOf(ttl.toMillis()), String.valueOf(OrderMessage.SCHEMA_VERSION),
                        String.valueOf(scope.bucket()), Ids.messageId(id), Script.SERVER_TIME, "times"));
        var result = new RequestResult(
                (Long) reply.get(0), (String) reply.get(1), (Long) reply.get(2), (String) reply.get(3), user);
        boolean replay = (Long) reply.get(4) == 1;
        if (result.code() == CONFIG_MISSING || result.code() == INVARIANT_VIOLATION) {
            String problem = scope.tag() + " cannot sell (" + result.status() + "): run reconciler status";
            throw result.code() == CONFIG_MISSING ? new SaleMissing(problem) : new Redis.Failure(problem);
        }
        if (result.code() == RequestResult.ACCEPTED && !replay) {
            long reservedAtMs = (Long) reply.get(5);
            return new Answer("QUEUED", id, Optional.of(OrderMessage.of(scope, id, user, request, reservedAtMs)));
        }
        if (result.code() == SOLD_OUT) {
            return new Answer(result.status(), "", Optional.empty(), replay);
        }
        return presentState(result, request, replyWasLost);
    }

    /** A stored QUEUED is only a receipt: the reservation may have moved on. */
    private Answer presentState(RequestResult result, String request, boolean maySend) throws Redis.Failure {
        String id = result.reservationId();
        // A user key that names the request's own reservation is no refusal.
        boolean own = result.status().equals("USER_ALREADY_RESERVED")
                && id.equals(sale.reservationId(result.user(), request));
        if (result.code() != RequestResult.ACCEPTED && !own) {
            return new Answer(result.status(), id);
        }
        Scope scope = sale.scopeOf(result.user());
        List<String> fields = redis.fields(scope.reservationKey(id), "status", "reserved_at_ms", "release_reason");
        String status = fields.get(0);
        // A script that failed half way leaves a reservation, but no count of the remaining units.
        if (status == null || fields.get(1) == null || (status.equals("RESERVED") && result.remaining() < 0)) {
            throw new Redis.Failure("nothing proves that reservation " + id + " holds a unit");
        }
        if (maySend && status.equals("RESERVED")) {
            var message = OrderMessage.of(scope, id, result.user(), request, Long.parseLong(fields.get(1)));
            return new Answer("QUEUED", id, Optional.of(message));
        }
        return switch (status) {
            case "RESERVED", "SEND_UNKNOWN", "ENQUEUED" -> new Answer("QUEUED", id);
            case "REJECTED", "RELEASE_PENDING" -> new Answer("RELEASING", id);
            case "ORDER_CREATED" -> new Answer(status, id);
            case "RELEASED" -> new Answer(ROLLED_BACK.equals(fields.get(2)) ? "ORDER_CANCELLED" : status, id);
            default -> throw new Redis.Failure("reservation " + id + " has an unknown status");
        };
    }
}
