package seckill.contract;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import seckill.contract.Finding.Rank;
import seckill.contract.Reservations.Answer;
import seckill.contract.Survey.Basis;
import seckill.contract.Survey.Candidate;

/**
 * Answers requests for which Redis cannot say what is on sale: the catalog finds no version, or the buyer's bucket is
 * missing. The buyer stays busy only while the request could still become an order, or a store cannot tell.
 */
final class DeadEnds {
    /** Each holds a thread of the web server, which the sales that are selling need. */
    private static final int MAX_REQUESTS = 50;
    private static final long MAX_REDIS_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Redis redis;
    private final Catalog catalog;
    private final OrderSource orders;
    private final Duration ttl;
    private final Semaphore requests = new Semaphore(MAX_REQUESTS);

    DeadEnds(Redis redis, Catalog catalog, OrderSource orders, Duration ttl) {
        this.redis = redis;
        this.catalog = catalog;
        this.orders = orders;
        this.ttl = ttl;
    }

    boolean canResolve() {
        return orders.registry().isPresent();
    }

    /** Without a registry, it fails with the cause. */
    Answer resolve(Request request, String cause) throws Redis.Failure {
        Registry registry = orders.registry().orElseThrow(() -> new Redis.Failure(cause));
        if (!requests.tryAcquire()) {
            throw new Redis.Failure(cause + "; too many such requests are waiting for PostgreSQL");
        }
        try {
            // The registry comes first: orders that were read before a bucket was drained could lack the buyer's.
            Survey survey = catalog.survey(request.sku(), registry, request.arrivedAt());
            if (survey.candidates().isEmpty()) {
                throw new Redis.Failure(survey.reason());
            }
            Search search = searchRedis(request, survey);
            if (!search.best().atLeast(Rank.QUEUED)) {
                search.apply(registry.outcomes(search.reservationIds()));
            }
            return decide(request, survey, search);
        } finally {
            requests.release();
        }
    }

    private Search searchRedis(Request request, Survey survey) {
        var search = new Search(redis, ttl, request);
        long start = System.nanoTime();
        for (Candidate candidate : survey.candidates()) {
            if (survey.basis() == Basis.UNKNOWN_SKU) {
                search.add(candidate.sale(), Finding.of(Finding.NOT_FOUND, false));
            } else if (System.nanoTime() - start > MAX_REDIS_NANOS) {
                search.add(candidate.sale(), Finding.doubtful(Rank.UNKNOWN, "searching Redis takes too long"));
            } else {
                search.read(candidate.sale(), false);
            }
        }
        return search;
    }

    private static Answer decide(Request request, Survey survey, Search search) throws Redis.Failure {
        Finding best = search.best();
        if (best.atLeast(survey.basis() == Basis.INCOMPLETE ? Rank.UNKNOWN : Rank.RELEASED)) {
            return best.require();
        }
        if (!mayRefuse(request, survey.basis()) || mayStillOrder(request, survey, search.findings())) {
            throw new Redis.Failure(survey.reason());
        }
        return request.purchase() || survey.basis() == Basis.UNKNOWN_SKU ? Finding.NOT_ON_SALE : best.require();
    }

    private static boolean mayRefuse(Request request, Basis basis) {
        return basis != Basis.INCOMPLETE && !(basis == Basis.CATALOG && request.purchase());
    }

    /** A missing bucket's message may still be queued, and the newest bucket can sell if Redis has it. */
    private static boolean mayStillOrder(Request request, Survey survey, List<Finding> findings) {
        for (int i = 0; i < findings.size(); i++) {
            Candidate candidate = survey.candidates().get(i);
            boolean missing = findings.get(i).bucketMissing();
            boolean drained = candidate.drainedBuckets().contains(candidate.sale().scopeOf(request.user()).bucket());
            boolean over = drained && survey.basis() == Basis.BOTH_STORES || missing && candidate.expired();
            if (!over && (missing || i == 0)) {
                return true;
            }
        }
        return false;
    }
}
