package mall;

import org.apache.ibatis.annotations.Mapper;
import org.apache.ibatis.annotations.Options;
import org.apache.ibatis.annotations.Select;

@Mapper
interface OrderMapper {
    /** This SELECT writes, so it must reach the primary and bypass MyBatis's caches. */
    @Select(value = "SELECT seckill.place_order(#{message}::jsonb, 'create_order')", affectData = true)
    @Options(useCache = false, flushCache = Options.FlushCachePolicy.TRUE)
    String placeOrder(String message);
}
