package mall;

import org.apache.ibatis.annotations.Mapper;
import org.apache.ibatis.annotations.Options;
import org.apache.ibatis.annotations.Param;
import org.apache.ibatis.annotations.Select;

@Mapper
interface OrderMapper {
    /** This SELECT writes, so it must reach the primary and bypass MyBatis's caches. */
    @Select(value = "SELECT seckill.place_order(#{message}::jsonb, 'create_order')", affectData = true)
    @Options(useCache = false, flushCache = Options.FlushCachePolicy.TRUE)
    String placeOrder(String message);

    /** Every poll runs this, so index your orders by member. The untrusted ids are compared as text. */
    @Select("""
            SELECT NOT EXISTS (
                SELECT FROM seckill_goods AS g, oms_order AS o
                WHERE g.promotion_id::text = #{promotion} AND g.sku_id::text = #{sku} AND g.new_customers_only
                    AND o.member_id = #{member} AND o.status <> 4)""")
    boolean isEligible(@Param("member") long member, @Param("promotion") String promotion, @Param("sku") String sku);
}
