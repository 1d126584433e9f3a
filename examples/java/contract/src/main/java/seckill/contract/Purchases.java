package seckill.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import seckill.contract.Admission.Outcome;
import seckill.contract.Catalog.Listing;
import seckill.contract.Finding.Rank;
import seckill.contract.Reservations.Answer;

/**
 * Answers the buyers of one activity, across its SKUs and versions. A final answer is true; while the truth is unknown,
 * a call fails and the buyer hears SYSTEM_BUSY. Safe for concurrent use.
 */
public final class Purchases {
    private static final Answer INVALID_REQUEST = new Answer("INVALID_REQUEST", "");
    private static final Answer NOT_ON_SALE = new Answer("NOT_ON_SALE", "");
    private static final Answer NOT_FOUND = new Answer("NOT_FOUND", "");
    /** What a version that has just been rolled may answer. */
    private static final Set<String> REFUSALS = Set.of("USER_ALREADY_RESERVED", "ORDER_CANCELLED",
            "ACTIVITY_NOT_STARTED", "ACTIVITY_ENDED", "ACTIVITY_NOT_ACTIVE", "VERSION_MISMATCH");

    private final Redis redis;
    private final Catalog catalog;
    private final OrderSource orders;
    private final Duration ttl;
    private final Admission.Limits limits;
    private final Map<Sale, Admission> admissions = new ConcurrentHashMap<>();

    /** After ttl, the daemon decides a reservation that has no order. */
    public Purchases(Redis redis, Catalog catalog, OrderSource orders, Duration ttl, Admission.Limits limits) {
        this.redis = redis;
        this.catalog = catalog;
        this.orders = orders;
        this.ttl = ttl;
        this.limits = limits;
    }

    /** Takes a unit for the user. Set retry if the request id may have been sent before. */
    public Outcome buy(String sku, String user, String request, boolean retry) throws Redis.Failure {
        if (!Ids.isValid(user) || !Ids.isValid(request)) {
            return new Outcome(INVALID_REQUEST, false);
        }
        Optional<Listing> listed = catalog.listing(sku);
        if (listed.isEmpty()) {
            return new Outcome(NOT_ON_SALE, false);
        }
        Listing listing = listed.get();
        if (retry && reservedEarlier(listing, user, request)) {
            return new Outcome(search(listing, user, request), false);
        }
        listing.requireDecided();
        Outcome outcome = admissions.computeIfAbsent(listing.onSale(), this::admission).reserve(user, request, retry);
        if (retry && (outcome.answer().staleSoldOut() || REFUSALS.contains(outcome.answer().code()))) {
            catalog.requireCurrent(listing);
        }
        return outcome;
    }

    /** Tells what became of a request, and changes nothing. Every answer but QUEUED ends polling. */
    public Answer result(String sku, String user, String request) throws Redis.Failure {
        if (!Ids.isValid(user) || !Ids.isValid(request)) {
            return INVALID_REQUEST;
        }
        Optional<Listing> listing = catalog.listing(sku);
        return listing.isEmpty() ? NOT_ON_SALE : search(listing.get(), user, request);
    }

    private Admission admission(Sale sale) {
        return new Admission(new Reservations(redis, sale, ttl)::reserve, sale, limits);
    }

    /** Whether the request may hold a unit of an earlier version, and so must not take another. */
    private boolean reservedEarlier(Listing listing, String user, String request) {
        List<String> unseen = new ArrayList<>();
        for (Sale sale : listing.versions().subList(1, listing.versions().size())) {
            Finding finding = find(sale, user, request, false);
            if (finding.atLeast(Rank.RELEASED)) {
                return true;
            }
            if (!finding.hasMeta()) {
                unseen.add(sale.reservationId(user, request));
            }
        }
        try {
            return !unseen.isEmpty() && !orders.outcomes(unseen).isEmpty();
        } catch (Redis.Failure e) {
            return false; // Those keys have usually just expired, and selling must not depend on PostgreSQL.
        }
    }

    private Answer search(Listing listing, String user, String request) throws Redis.Failure {
        List<Finding> findings = new ArrayList<>();
        for (Sale sale : listing.versions()) {
            findings.add(find(sale, user, request, findings.isEmpty() && !listing.expired()));
        }
        if (needsOrders(findings)) {
            List<String> ids = listing.versions().stream().map(sale -> sale.reservationId(user, request)).toList();
            orders.outcomes(ids).forEach((id, code) ->
                    findings.set(ids.indexOf(id), Finding.of(new Answer(code, id), true)));
        }
        if (best(findings).rank() == Rank.BUCKET_MISSING && orders.expired(listing.onSale())) {
            findings.set(0, Finding.of(NOT_FOUND, false));
        }
        Finding best = best(findings);
        if (!best.atLeast(Rank.QUEUED) && best.doubt() == null) {
            catalog.requireCurrent(listing);
        }
        return best.require();
    }

    private static boolean needsOrders(List<Finding> findings) {
        return switch (best(findings).rank()) {
            case ORDER_CREATED, QUEUED -> false;
            case RELEASED, REFUSED -> !findings.stream().allMatch(Finding::hasMeta);
            default -> true;
        };
    }

    private static Finding best(List<Finding> findings) {
        return Collections.min(findings, Comparator.comparing(Finding::rank));
    }

    /** Only the bucket on sale must exist: the keys of earlier versions expire. */
    private Finding find(Sale sale, String user, String request, boolean mustExist) {
        var reservations = new Reservations(redis, sale, ttl);
        Scope scope = sale.scopeOf(user);
        try {
            boolean hasMeta = reservations.hasMeta(user);
            Finding finding = Finding.of(reservations.find(user, request).orElse(NOT_FOUND), hasMeta);
            if (finding.atLeast(Rank.RELEASED)) {
                return finding;
            }
            String id = sale.reservationId(user, request);
            if (id.equals(redis.value(scope.userKey(user)))) {
                return Finding.doubtful(Rank.UNKNOWN, "reservation " + id + " is missing in Redis");
            }
            if (finding.rank() == Rank.NOT_FOUND && mustExist && !hasMeta) {
                return Finding.doubtful(Rank.BUCKET_MISSING, scope.tag() + " is missing: run reconciler status");
            }
            return finding;
        } catch (Redis.Failure e) {
            return Finding.doubtful(Rank.UNKNOWN, e.getMessage());
        }
    }
}
