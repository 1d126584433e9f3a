package seckill.contract;

import seckill.contract.Reservations.Answer;

/**
 * What one version shows of a request.
 *
 * @param hasMeta whether the user's bucket exists and is complete
 * @param doubt why the answer is unknown; null if there is one
 */
record Finding(Rank rank, Answer answer, boolean hasMeta, String doubt) {
    static final Answer NOT_FOUND = new Answer("NOT_FOUND", "");
    static final Answer NOT_ON_SALE = new Answer("NOT_ON_SALE", "");

    /** The buyer hears the first that any version shows. */
    enum Rank {
        ORDER_CREATED, QUEUED, UNKNOWN, ORDER_CANCELLED, RELEASING, RELEASED, BUCKET_MISSING, REFUSED, NOT_FOUND
    }

    static Finding of(Answer answer, boolean hasMeta) {
        Rank rank = switch (answer.code()) {
            case "ORDER_CREATED", "QUEUED", "ORDER_CANCELLED", "RELEASING", "RELEASED", "NOT_FOUND" ->
                Rank.valueOf(answer.code());
            default -> Rank.REFUSED;
        };
        return new Finding(rank, answer, hasMeta, null);
    }

    static Finding doubtful(Rank rank, String doubt) {
        return new Finding(rank, null, false, doubt);
    }

    boolean atLeast(Rank other) {
        return rank.compareTo(other) <= 0;
    }

    /** Whether Redis has shown that it lacks the user's bucket. */
    boolean bucketMissing() {
        return !hasMeta && rank != Rank.UNKNOWN;
    }

    Answer require() throws Redis.Failure {
        if (doubt != null) {
            throw new Redis.Failure(doubt);
        }
        return answer;
    }
}
