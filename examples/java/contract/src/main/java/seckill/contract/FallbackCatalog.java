package seckill.contract;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import seckill.contract.Survey.Candidate;

/** Reads Redis, but lists one sale while Redis holds it without a bucket count, as it does an imported one. */
public final class FallbackCatalog implements Catalog {
    private final Catalog fromRedis;
    private final Sale sale;
    private final Catalog listed;
    private volatile boolean useListed;

    /** The sale is not listed before the first refresh. */
    public FallbackCatalog(Catalog fromRedis, Sale sale) {
        this.fromRedis = fromRedis;
        this.sale = sale;
        this.listed = new ListedCatalog(sale);
    }

    @Override
    public Optional<Listing> listing(String sku) throws Redis.Failure {
        return (useListed && sale.sku().equals(sku) ? listed : fromRedis).listing(sku);
    }

    @Override
    public void requireCurrent(Listing listing) throws Redis.Failure {
        (listing.onSale().equals(sale) ? listed : fromRedis).requireCurrent(listing);
    }

    /** Once Redis lacks the sale, nothing says whether it was listed, so the ids of both catalogs are searched. */
    @Override
    public Survey survey(String sku, Registry registry, long arrivedAt) throws Redis.Failure {
        if (!sale.sku().equals(sku)) {
            return fromRedis.survey(sku, registry, arrivedAt);
        }
        if (useListed) {
            return listed.survey(sku, registry, arrivedAt);
        }
        Survey survey = fromRedis.survey(sku, registry, arrivedAt);
        List<Candidate> candidates = new ArrayList<>(survey.candidates());
        if (survey.basis() == Survey.Basis.UNKNOWN_SKU) {
            candidates.add(new Candidate(sale, true, Set.of()));
        } else {
            survey.candidates().stream()
                    .filter(read -> read.sale().version() == sale.version() && read.sale().buckets() == sale.buckets())
                    .forEach(read -> candidates.add(new Candidate(sale, read.expired(), read.drainedBuckets())));
        }
        return new Survey(candidates, survey.basis(), survey.reason());
    }

    /** The sale stays listed until it is rolled. A rebuild adds its bucket count, but must not change its ids. */
    @Override
    public Optional<String> refresh(Redis redis) throws Redis.Failure {
        List<String> first = meta(redis, 0);
        if (first.get(2) != null) {
            useListed = false;
        } else if (first.get(0) != null && first.get(1) == null && meta(redis, sale.buckets()).get(0) == null) {
            useListed = true;
        }
        return useListed ? listed.refresh(redis) : Optional.empty();
    }

    private List<String> meta(Redis redis, long bucket) throws Redis.Failure {
        String key = new Scope(sale.activity(), sale.sku(), sale.version(), bucket).key("meta");
        return redis.fields(key, "state", "buckets", "next_version");
    }
}
