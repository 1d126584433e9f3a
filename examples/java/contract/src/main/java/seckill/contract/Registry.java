package seckill.contract;

import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What PostgreSQL knows of sales that Redis cannot find. Calls may share a query, but only one that starts after the
 * call: an older result could refuse a buyer who has since won at another gateway.
 */
public interface Registry {
    /**
     * A registered version of a SKU.
     *
     * @param expired whether its retention has passed
     * @param drainedBuckets those that are closed or have ended, and can get no further order
     */
    record Version(long number, long buckets, boolean expired, Set<Long> drainedBuckets) { }

    /**
     * The registered versions of a SKU, the newest first.
     *
     * @param certain false after a failure, on a standby and on an older schema, where versions may be missing
     */
    record Registration(List<Version> versions, boolean certain) {
        /** The registry could not be read. */
        public static final Registration UNREAD = new Registration(List.of(), false);
    }

    /** Never fails, because the versions that the gateway knows may still have the request's order. */
    Registration registration(String activity, String sku);

    /** Like {@link OrderSource#outcomes}, but fails whenever the orders were not read. */
    Map<String, String> outcomes(List<String> reservationIds) throws Redis.Failure;
}
