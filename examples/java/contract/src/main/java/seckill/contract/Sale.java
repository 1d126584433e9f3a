package seckill.contract;

import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * One version of a SKU on sale. All gateways must agree on it, and each version needs a secret of its own.
 *
 * @param derived whether secret is the shop's key, from which the version's secret is derived
 */
public record Sale(String activity, String sku, long version, long buckets, String secret, boolean derived) {
    public Sale(String activity, String sku, long version, long buckets, String secret) {
        this(activity, sku, version, buckets, secret, false);
    }

    public Sale {
        if (!Ids.isValidActivityOrSku(activity) || !Ids.isValidActivityOrSku(sku)) {
            throw new IllegalArgumentException("activity and sku must be 1 to 128 of A-Z a-z 0-9 _ - . and not dots alone");
        }
        if (version < 0 || buckets < 1 || secret == null || secret.isEmpty()) {
            throw new IllegalArgumentException("a sale needs a version, at least one bucket and a secret");
        }
    }

    public Scope scopeOf(String user) {
        return new Scope(activity, sku, version, Ids.bucket(activity, sku, user, buckets));
    }

    public String reservationId(String user, String request) {
        byte[] versionSecret = derived ? Ids.versionSecret(secret, activity, version) : secret.getBytes(UTF_8);
        return Ids.reservationId(versionSecret, activity, sku, user, request);
    }

    /** Leaves the secret out. */
    @Override
    public String toString() {
        return "activity " + activity + ", SKU " + sku + ", version " + version;
    }
}
