package seckill.contract;

import java.util.List;
import java.util.Optional;
import seckill.contract.Registry.Registration;
import seckill.contract.Survey.Basis;

/** Tells a gateway which versions a SKU has. Implementations are safe for concurrent use. */
public interface Catalog {
    /**
     * What is known of a SKU.
     *
     * @param versions the version on sale, and then the earlier ones
     * @param currentVersion the activity's version when this was read. It is newer if a roll skipped the SKU
     * @param retentionUntilMs when the keys of the version on sale expire
     * @param doubt why a newer version may be on sale instead
     * @param leftBehind whether the SKU is still open although the activity has moved on, so that it sells no more
     */
    record Listing(List<Sale> versions, long currentVersion, long retentionUntilMs, Optional<String> doubt,
            boolean leftBehind) {
        /** A SKU that was not left behind. */
        public Listing(List<Sale> versions, long currentVersion, long retentionUntilMs, Optional<String> doubt) {
            this(versions, currentVersion, retentionUntilMs, doubt, false);
        }

        Sale onSale() {
            return versions.get(0);
        }

        List<Sale> earlier() {
            return versions.subList(1, versions.size());
        }

        boolean expired() {
            return System.currentTimeMillis() >= retentionUntilMs;
        }

        void requireDecided() throws SaleMissing {
            if (doubt.isPresent()) {
                throw new SaleMissing(doubt.get());
            }
        }
    }

    /** Empty if the SKU is certainly not on sale. A SKU that Redis may have lost is a failure. */
    Optional<Listing> listing(String sku) throws Redis.Failure;

    /** Fails if the activity was rolled since the listing was read, so that a request may have won elsewhere. */
    void requireCurrent(Listing listing) throws Redis.Failure;

    /**
     * Lists where a request may have won when Redis lacks its sale. By default these are the listing's versions.
     *
     * @param arrivedAt the request's {@link System#nanoTime}. Only reads that began later may lead to a refusal
     */
    default Survey survey(String sku, Registry registry, long arrivedAt) throws Redis.Failure {
        Listing listing = listing(sku).orElseThrow(() -> new Redis.Failure("SKU " + sku + " is no longer listed"));
        Sale onSale = listing.onSale();
        Registration registration = registry.registration(onSale.activity(), sku);
        List<Survey.Candidate> candidates = Survey.candidates(listing, registration);
        try {
            listing.requireDecided();
            requireCurrent(listing);
        } catch (Redis.Failure e) {
            return new Survey(candidates, Basis.INCOMPLETE, e.getMessage());
        }
        boolean confirmed = registration.certain() && registration.versions().stream()
                .noneMatch(version -> version.number() > onSale.version() && !version.expired());
        return new Survey(candidates, confirmed ? Basis.BOTH_STORES : Basis.CATALOG, Survey.missing(sku));
    }

    /** Says how a listed sale differs from Redis. Call it every few seconds, and alert on a result. */
    default Optional<String> refresh(Redis redis) throws Redis.Failure {
        return Optional.empty();
    }
}
