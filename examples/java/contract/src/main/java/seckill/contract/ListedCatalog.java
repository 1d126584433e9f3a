package seckill.contract;

import java.util.List;
import java.util.Optional;

/** Sells one fixed version. It serves sales without a bucket count in Redis, such as imported ones. */
public final class ListedCatalog implements Catalog {
    private final Listing listing;

    /** All gateways must list the same sale. */
    public ListedCatalog(Sale sale) {
        listing = new Listing(List.of(sale), sale.version(), Long.MAX_VALUE, Optional.empty());
    }

    @Override
    public Optional<Listing> listing(String sku) {
        return listing.onSale().sku().equals(sku) ? Optional.of(listing) : Optional.empty();
    }

    @Override
    public void requireCurrent(Listing read) {
        // It cannot address another version, so a retry would learn nothing new.
    }

    @Override
    public Optional<String> refresh(Redis redis) throws Redis.Failure {
        Sale sale = listing.onSale();
        String current = redis.value(Scope.currentVersionKey(sale.activity()));
        if (current != null && !current.equals(Long.toString(sale.version()))) {
            return Optional.of(sale + " is listed, but version " + current + " is current, so its buyers are refused");
        }
        String meta = new Scope(sale.activity(), sale.sku(), sale.version(), 0).key("meta");
        String buckets = redis.fields(meta, "buckets").get(0);
        if (buckets != null && !buckets.equals(Long.toString(sale.buckets()))) {
            return Optional.of(sale + " is listed with " + sale.buckets() + " buckets, but has " + buckets
                    + ", so units stay unsold or buyers are turned away");
        }
        return Optional.empty();
    }
}
