package seckill.contract;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What reserve.lua answered to a request, as it is stored in the request's shard. */
record RequestResult(long code, String reservationId, long remaining, String status, String user) {
    static final long ACCEPTED = 0;
    static final long USER_ALREADY_RESERVED = 10;

    private static final Pattern PACKED =
            Pattern.compile("(0|1[0-5])\\|([\\w-]*)\\|(-1|\\d{1,16})\\|([A-Z_]+)\\|(.+)");

    static RequestResult unpack(String packed) throws Redis.Failure {
        Matcher parts = PACKED.matcher(packed);
        if (parts.matches() && Ids.isValidUser(parts.group(5))) {
            var result = new RequestResult(Long.parseLong(parts.group(1)), parts.group(2),
                    Long.parseLong(parts.group(3)), parts.group(4), parts.group(5));
            boolean namesReservation = result.code == ACCEPTED || result.code == USER_ALREADY_RESERVED;
            if (namesReservation != result.reservationId.isEmpty()) {
                return result;
            }
        }
        throw new Redis.Failure("a stored request result is damaged");
    }
}
