package seckill.contract;

import java.time.Duration;
import java.util.ArrayList;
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
    /** What a version that has just been rolled may answer. */
    private static final Set<String> REFUSALS = Set.of("USER_ALREADY_RESERVED", "ORDER_CANCELLED",
            "ACTIVITY_NOT_STARTED", "ACTIVITY_ENDED", "ACTIVITY_NOT_ACTIVE", "VERSION_MISMATCH");
    private static final Set<String> ORDERS = Set.of("ORDER_CREATED", "ORDER_CANCELLED");

    private final Redis redis;
    private final Catalog catalog;
    private final OrderSource orders;
    private final Duration ttl;
    private final Admission.Limits limits;
    private final DeadEnds deadEnds;
    private final Map<Target, Admission> admissions = new ConcurrentHashMap<>();

    /** The keys that reserve.lua is called on, and the version that it is told. */
    private record Target(Sale sale, long version) { }

    /** After ttl, the daemon decides a reservation that has no order. */
    public Purchases(Redis redis, Catalog catalog, OrderSource orders, Duration ttl, Admission.Limits limits) {
        this.redis = redis;
        this.catalog = catalog;
        this.orders = orders;
        this.ttl = ttl;
        this.limits = limits;
        this.deadEnds = new DeadEnds(redis, catalog, orders, ttl);
    }

    /** Takes a unit for the user. Set retry if the request id may have been sent before. */
    public Outcome buy(String sku, String user, String request, boolean retry) throws Redis.Failure {
        var purchase = new Request(sku, user, request, true, System.nanoTime());
        if (!purchase.isValid()) {
            return new Outcome(INVALID_REQUEST, false);
        }
        try {
            Optional<Listing> listing = listing(sku);
            return listing.isEmpty() ? new Outcome(Finding.NOT_ON_SALE, false) : buy(listing.get(), purchase, retry);
        } catch (SaleMissing e) {
            return new Outcome(deadEnds.resolve(purchase, e.getMessage()), false);
        }
    }

    private Outcome buy(Listing listing, Request request, boolean retry) throws Redis.Failure {
        if (retry && reservedEarlier(listing, request)) {
            return new Outcome(search(listing, request), false);
        }
        listing.requireDecided();
        long version = listing.leftBehind() ? listing.currentVersion() : listing.onSale().version();
        Outcome outcome = admissions.computeIfAbsent(new Target(listing.onSale(), version), this::admission)
                .reserve(request.user(), request.id(), retry);
        if (retry && (outcome.answer().staleSoldOut() || REFUSALS.contains(outcome.answer().code()))) {
            catalog.requireCurrent(listing);
        }
        if (ORDERS.contains(outcome.answer().code())) {
            return new Outcome(checked(outcome.answer()), false);
        }
        return outcome;
    }

    /** Whatever is said about an order comes from the order view. */
    private Answer checked(Answer shown) {
        String code = orders.check(shown.reservationId(), shown.code());
        return code.equals(shown.code()) ? shown : new Answer(code, shown.reservationId());
    }

    /**
     * Tells what became of a request, and changes nothing. Every answer but QUEUED ends polling. NOT_FOUND is not final
     * while the SKU may sell, since a lookup can overtake its purchase: repeat a purchase that has had no answer.
     */
    public Answer result(String sku, String user, String request) throws Redis.Failure {
        var lookup = new Request(sku, user, request, false, System.nanoTime());
        if (!lookup.isValid()) {
            return INVALID_REQUEST;
        }
        try {
            Optional<Listing> listing = listing(sku);
            return listing.isEmpty() ? Finding.NOT_ON_SALE : search(listing.get(), lookup);
        } catch (SaleMissing e) {
            return deadEnds.resolve(lookup, e.getMessage());
        }
    }

    private Optional<Listing> listing(String sku) throws SaleMissing {
        try {
            return catalog.listing(sku);
        } catch (Redis.Failure e) {
            throw new SaleMissing(e.getMessage());
        }
    }

    private Admission admission(Target target) {
        var reservations = new Reservations(redis, target.sale(), ttl, target.version());
        return new Admission(reservations::reserve, target.sale(), limits);
    }

    /** Whether the request may hold a unit of an earlier version, and so must not take another. */
    private boolean reservedEarlier(Listing listing, Request request) throws SaleMissing {
        var search = new Search(redis, ttl, request);
        List<String> unseen = new ArrayList<>();
        for (Sale sale : listing.earlier()) {
            Finding finding = search.read(sale, false);
            if (finding.atLeast(Rank.RELEASED)) {
                return true;
            }
            if (!finding.hasMeta()) {
                unseen.add(request.reservationId(sale));
            }
        }
        if (unseen.isEmpty()) {
            return false;
        }
        leaveToDeadEnds(listing, search.read(listing.onSale(), false), request);
        try {
            return !orders.outcomes(unseen).isEmpty();
        } catch (Redis.Failure e) {
            return false; // Those keys have usually just expired, and selling must not depend on PostgreSQL.
        }
    }

    /** Only the bucket on sale must exist: the keys of earlier versions expire. */
    private Answer search(Listing listing, Request request) throws Redis.Failure {
        var search = new Search(redis, ttl, request);
        Finding onSale = search.read(listing.onSale(), !listing.expired());
        listing.earlier().forEach(sale -> search.read(sale, false));
        if (search.best().atLeast(Rank.QUEUED)) {
            return checked(search.best().require());
        }
        leaveToDeadEnds(listing, onSale, request);
        if (needsOrders(search)) {
            search.apply(orders.outcomes(search.reservationIds()));
        }
        if (search.best().rank() == Rank.BUCKET_MISSING && orders.expired(listing.onSale())) {
            search.findings().set(0, Finding.of(Finding.NOT_FOUND, false));
        }
        Answer answer = confirmed(search.best(), listing, request);
        return answer.code().equals("RELEASED") ? checked(answer) : answer;
    }

    private Answer confirmed(Finding best, Listing listing, Request request) throws Redis.Failure {
        if (request.purchase() && !best.atLeast(Rank.BUCKET_MISSING)) {
            throw new Redis.Failure("a read of an earlier version has failed, so the purchase must be repeated");
        }
        if (!best.atLeast(Rank.QUEUED) && best.doubt() == null) {
            catalog.requireCurrent(listing);
        }
        return best.require();
    }

    /** Keeps a request whose sale is missing from making a query of its own. */
    private void leaveToDeadEnds(Listing listing, Finding onSale, Request request) throws SaleMissing {
        if (deadEnds.canResolve()) {
            listing.requireDecided();
            if (onSale.bucketMissing()) {
                throw new SaleMissing(Survey.missing(request.sku()));
            }
        }
    }

    private static boolean needsOrders(Search search) {
        return switch (search.best().rank()) {
            case RELEASED, REFUSED -> !search.findings().stream().allMatch(Finding::hasMeta);
            default -> true;
        };
    }
}
