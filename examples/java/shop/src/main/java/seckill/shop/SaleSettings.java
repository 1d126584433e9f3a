package seckill.shop;

import java.util.Map;
import java.util.Objects;
import seckill.contract.Catalog;
import seckill.contract.FallbackCatalog;
import seckill.contract.ListedCatalog;
import seckill.contract.Redis;
import seckill.contract.RedisCatalog;
import seckill.contract.Sale;

/** The settings under shop.sale, explained in application.yaml. */
record SaleSettings(String activity, String sku, Long version, Long buckets, String secret, Map<Long, String> newKeys) {
    Catalog catalog(Redis redis) {
        var sale = new Sale(activity, sku, Objects.requireNonNullElse(version, 1L),
                Objects.requireNonNullElse(buckets, 1L), secret);
        if (version != null || buckets != null) {
            return new ListedCatalog(sale);
        }
        var fromRedis = new RedisCatalog(redis, activity, secret, Objects.requireNonNullElse(newKeys, Map.of()));
        return new FallbackCatalog(fromRedis, sale);
    }

    /** Leaves the keys out. */
    @Override
    public String toString() {
        return "activity " + activity;
    }
}
