package seckill.contract;

/**
 * One call of a buyer: a purchase, or else a lookup.
 *
 * @param arrivedAt the value of {@link System#nanoTime} when the call began
 */
record Request(String sku, String user, String id, boolean purchase, long arrivedAt) {
    boolean isValid() {
        return Ids.isValidUser(user) && Ids.isValid(id);
    }

    String reservationId(Sale sale) {
        return sale.reservationId(user, id);
    }
}
