package seckill.contract;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the outcome of reservations from PostgreSQL, which keeps orders that Redis may have lost. */
@FunctionalInterface
public interface OrderSource {
    /** For a gateway without access to PostgreSQL. */
    OrderSource NONE = reservationIds -> Map.of();

    /**
     * Maps each decided reservation to ORDER_CREATED, ORDER_CANCELLED or RELEASING, and omits the others. A rejection
     * is QUEUED for its first five seconds, because a failover may still lose it.
     */
    Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure;

    /**
     * Returns the code for a reservation of which Redis shows this one. Redis learns late of an order or a
     * cancellation, and never of an order that PostgreSQL has lost. It neither fails nor waits long.
     */
    default String check(String reservationId, String shown) {
        return shown;
    }

    /** Whether the sale's retention is known to have passed. In Redis, expired keys look like lost ones. */
    default boolean expired(Sale sale) throws Redis.Failure {
        return false;
    }

    /** Without a registry, a purchase stays busy for as long as Redis lacks its sale. */
    default Optional<Registry> registry() {
        return Optional.empty();
    }
}
