package seckill.contract;

import java.util.List;
import java.util.Optional;

/** Tells a gateway which versions a SKU has. Implementations are safe for concurrent use. */
public interface Catalog {
    /**
     * What is known of a SKU.
     *
     * @param versions the version on sale, and then the earlier ones
     * @param currentVersion the activity's version when this was read. It is newer if a roll skipped the SKU
     * @param retentionUntilMs when the keys of the version on sale expire
     * @param doubt why a newer version may be on sale instead
     */
    record Listing(List<Sale> versions, long currentVersion, long retentionUntilMs, Optional<String> doubt) {
        Sale onSale() {
            return versions.get(0);
        }

        boolean expired() {
            return System.currentTimeMillis() >= retentionUntilMs;
        }

        void requireDecided() throws Redis.Failure {
            if (doubt.isPresent()) {
                throw new Redis.Failure(doubt.get());
            }
        }
    }

    /** Empty if the SKU is certainly not on sale. A SKU that Redis may have lost is a failure. */
    Optional<Listing> listing(String sku) throws Redis.Failure;

    /** Fails if the activity was rolled since the listing was read, so that a request may have won elsewhere. */
    void requireCurrent(Listing listing) throws Redis.Failure;

    /** Says how a listed sale differs from Redis. Call it every few seconds, and alert on a result. */
    default Optional<String> refresh(Redis redis) throws Redis.Failure {
        return Optional.empty();
    }
}
