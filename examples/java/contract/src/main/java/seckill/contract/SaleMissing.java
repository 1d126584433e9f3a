package seckill.contract;

/** Redis cannot say what is on sale. {@link DeadEnds} may still find an answer. */
final class SaleMissing extends Redis.Failure {
    SaleMissing(String message) {
        super(message);
    }
}
