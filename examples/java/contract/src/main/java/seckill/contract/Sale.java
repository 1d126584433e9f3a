package seckill.contract;

import static java.nio.charset.StandardCharsets.UTF_8;

/** One version of a SKU on sale. All gateways must agree on it, and each version needs a secret of its own. */
public record Sale(String activity, String sku, long version, long buckets, String secret) {
    public Sale {
        if (!Ids.isValid(activity) || !Ids.isValid(sku)) {
            throw new IllegalArgumentException("activity and sku must be 1 to 128 of A-Z a-z 0-9 _ -");
        }
        if (version < 0 || buckets < 1 || secret == null || secret.isEmpty()) {
            throw new IllegalArgumentException("a sale needs a version, at least one bucket and a secret");
        }
    }

    public Scope scopeOf(String user) {
        return new Scope(activity, sku, version, Ids.bucket(activity, sku, user, buckets));
    }

    public String reservationId(String user, String request) {
        return Ids.reservationId(secret.getBytes(UTF_8), activity, sku, user, request);
    }

    /** Leaves the secret out. */
    @Override
    public String toString() {
        return "activity " + activity + ", SKU " + sku + ", version " + version;
    }
}
