package seckill.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import seckill.contract.OrderChecks.Row;

class OrderChecksTest {
    @ParameterizedTest
    @CsvSource({
        // Redis,         claim,    live,  accepted, answer
        "QUEUED,          ORDER,    true,  false,    ORDER_CREATED",
        "QUEUED,          REJECTED, ,      false,    RELEASING",
        "QUEUED,          FENCED,   ,      false,    QUEUED",
        "ORDER_CREATED,   ORDER,    false, false,    ORDER_CANCELLED",
        "ORDER_CREATED,   ORDER,    ,      false,    ORDER_CREATED",
        "ORDER_CREATED,   ,         ,      false,    QUEUED",
        "ORDER_CREATED,   ,         ,      true,     ORDER_CREATED",
        "ORDER_CANCELLED, ORDER,    true,  false,    ORDER_CREATED",
        "RELEASED,        REJECTED, ,      false,    RELEASED",
    })
    void theOrderViewDecides(String shown, String claim, Boolean live, boolean accepted, String answer) {
        assertEquals(answer, new Row(claim, live, accepted).correct(shown));
    }

    @Test
    @Timeout(60)
    void aHangingQueryHoldsNobodyAndIsTheOnlyOne() {
        var recovered = new CompletableFuture<Void>();
        var queries = new AtomicInteger();
        var checks = new OrderChecks(ids -> {
            queries.incrementAndGet();
            recovered.join();
            return Map.of("r", new Row("ORDER", true, false));
        });

        for (int poll = 0; poll < 1000 || queries.get() == 0; poll++) {
            assertEquals("QUEUED", checks.check("r", "QUEUED"));
        }
        assertEquals(1, queries.get());

        recovered.complete(null);
        while (!checks.check("r", "QUEUED").equals("ORDER_CREATED")) {
            Thread.onSpinWait();
        }
    }
}
