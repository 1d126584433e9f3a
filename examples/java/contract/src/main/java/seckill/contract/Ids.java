package seckill.contract;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Locale;
import java.util.regex.Pattern;
import org.apache.commons.codec.binary.Base32;
import org.apache.commons.codec.digest.HmacAlgorithms;
import org.apache.commons.codec.digest.HmacUtils;

/** The contract's formulas. A repeated request gets the same ids, which makes it safe to ask again. */
public final class Ids {
    private static final Pattern VALID = Pattern.compile("[A-Za-z0-9_-]{1,128}");
    private static final Pattern VALID_SALE = Pattern.compile("(?!\\.+$)[A-Za-z0-9_.-]{1,128}");
    private static final Pattern VALID_USER = Pattern.compile("[A-Za-z0-9_@.+:/=-]{1,128}");

    private Ids() {}

    public static boolean isValid(String id) {
        return id != null && VALID.matcher(id).matches();
    }

    /** An activity or SKU id may also have dots, as in {@code SW10002.1}, but not only dots. */
    public static boolean isValidActivityOrSku(String id) {
        return id != null && VALID_SALE.matcher(id).matches();
    }

    /** A user id may also have {@code @ . + : / =}, as in an e-mail address or a phone number. */
    public static boolean isValidUser(String user) {
        return user != null && VALID_USER.matcher(user).matches();
    }

    public static String reservationId(byte[] secret, String activity, String sku, String user, String request) {
        byte[] mac = new HmacUtils(HmacAlgorithms.HMAC_SHA_256, secret).hmac(join(activity, sku, user, request));
        return new Base32().encodeToString(mac).substring(0, 26).toLowerCase(Locale.ROOT);
    }

    /** The secret of one version, derived from the shop's key. */
    public static byte[] versionSecret(String key, String activity, long version) {
        return new HmacUtils(HmacAlgorithms.HMAC_SHA_256, key.getBytes(UTF_8)).hmac(join(activity, Long.toString(version)));
    }

    public static String messageId(String reservationId) {
        return "reserve-order:" + reservationId + ":v1";
    }

    /** FNV-1a-32, unsigned: {@code %} would give half of all requests a negative shard. */
    public static int shard(String request) {
        int hash = 0x811c9dc5;
        for (byte b : request.getBytes(UTF_8)) {
            hash = (hash ^ (b & 0xff)) * 0x01000193;
        }
        return Integer.remainderUnsigned(hash, 256);
    }

    /** FNV-1a-64, unsigned: {@code Math.floorMod} agrees only when buckets is a power of two. */
    public static long bucket(String activity, String sku, String user, long buckets) {
        long hash = 0xcbf29ce484222325L;
        for (byte b : join(activity, sku, user)) {
            hash = (hash ^ (b & 0xff)) * 0x100000001b3L;
        }
        return Long.remainderUnsigned(hash, buckets);
    }

    private static byte[] join(String... parts) {
        return String.join("\0", parts).getBytes(UTF_8);
    }
}
