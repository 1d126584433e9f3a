package seckill.contract;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import seckill.contract.Catalog.Listing;
import seckill.contract.Registry.Registration;

/**
 * Where a request may have won, according to both Redis and the registry.
 *
 * @param candidates the versions to search, the newest first
 * @param basis how far they can be trusted
 * @param reason why the buyer stays busy, if nothing is found and the request cannot be refused
 */
public record Survey(List<Candidate> candidates, Basis basis, String reason) {
    /** How far the candidates can be trusted. */
    public enum Basis {
        /** A version may be missing, so only a reservation or an order is an answer. */
        INCOMPLETE,
        /** The catalog knows the version on sale, but the registry does not confirm it. No purchase is refused. */
        CATALOG,
        /** Neither store can have a newer version. */
        BOTH_STORES,
        /** Neither store knows the SKU. The candidates are guesses, in case only its orders have survived. */
        UNKNOWN_SKU
    }

    /** A version, and whether it is past its retention or has drained buckets. See {@link Registry.Version}. */
    public record Candidate(Sale sale, boolean expired, Set<Long> drainedBuckets) { }

    /** The listing's versions, with what the registry says about them. */
    static List<Candidate> candidates(Listing listing, Registration registration) {
        List<Candidate> candidates = new ArrayList<>();
        for (Sale sale : listing.versions()) {
            Optional<Registry.Version> registered =
                    registration.versions().stream().filter(version -> version.number() == sale.version()).findFirst();
            // An earlier version that the registry lacks is long forgotten.
            boolean forgotten = !sale.equals(listing.onSale()) || listing.expired();
            candidates.add(new Candidate(sale, registered.map(Registry.Version::expired).orElse(forgotten),
                    registered.map(Registry.Version::drainedBuckets).orElse(Set.of())));
        }
        return candidates;
    }

    static String missing(String sku) {
        return "Redis lacks the sale of SKU " + sku + ", and its buyers may still get orders: run reconciler status";
    }
}
