package seckill.shop;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Profile;
import org.springframework.http.HttpStatus;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import seckill.contract.Admission;
import seckill.contract.Catalog;
import seckill.contract.JdbcOrderSource;
import seckill.contract.Marks;
import seckill.contract.OrderMessage;
import seckill.contract.Purchases;
import seckill.contract.Redis;
import seckill.contract.Reservations;

/** Reserves, sends and marks. It may die between any two steps: the daemon does the rest. */
@RestController
@Profile("gateway")
@EnableScheduling
class Gateway {
    private static final Logger log = LoggerFactory.getLogger(Gateway.class);

    private final Redis redis;
    private final Catalog catalog;
    private final Purchases purchases;
    private final Marks marks;
    private final Sender sender;

    Gateway(Redis redis, DataSource database, Sender sender, Shop.Settings settings,
            @Value("${spring.data.redis.timeout}") Duration redisTimeout) {
        this.redis = redis;
        this.catalog = settings.sale().catalog(redis);
        this.purchases = new Purchases(redis, catalog, new JdbcOrderSource(database), settings.reservationTtl(),
                new Admission.Limits(redisTimeout, settings.queueWait()));
        this.marks = new Marks(redis);
        this.sender = sender;
    }

    /**
     * A real shop takes the user from the session. A request may hold a unit already, so it goes to Redis. retry=0 lets
     * the sold-out hint answer instead, which is unsafe behind an HTTP client or proxy that repeats requests.
     */
    @PostMapping("/buy")
    Map<String, ?> buy(@RequestParam(defaultValue = "${shop.sale.sku}") String sku, @RequestParam String user,
            @RequestParam("request_id") String request, @RequestParam(defaultValue = "") String retry)
            throws Redis.Failure {
        Admission.Outcome outcome = purchases.buy(sku, user, request, !"0".equals(retry));
        Reservations.Answer answer = outcome.answer();
        answer.unsent().ifPresent(this::sendAndMark);
        return Map.of("code", answer.code(), "reservation_id", answer.reservationId(), "final", !outcome.local());
    }

    /** A POST, which keeps the user out of access logs. */
    @PostMapping("/result")
    Map<String, ?> result(@RequestParam(defaultValue = "${shop.sale.sku}") String sku, @RequestParam String user,
            @RequestParam("request_id") String request) throws Redis.Failure {
        return response(purchases.result(sku, user, request));
    }

    @Scheduled(fixedDelay = 5, timeUnit = TimeUnit.SECONDS)
    void refreshCatalog() {
        try {
            catalog.refresh(redis).ifPresent(mismatch ->
                    log.warn("{}: correct shop.sale.version and shop.sale.buckets", mismatch));
        } catch (Redis.Failure e) {
            log.warn("cannot compare the catalog with Redis: {}", e.getMessage());
        }
    }

    @ExceptionHandler
    @ResponseStatus(HttpStatus.SERVICE_UNAVAILABLE)
    Map<String, ?> busy(Redis.Failure failure) {
        log.warn("answered SYSTEM_BUSY: {}", failure.getMessage());
        return Map.of("code", "SYSTEM_BUSY", "retryable", true);
    }

    private static Map<String, ?> response(Reservations.Answer answer) {
        return Map.of("code", answer.code(), "reservation_id", answer.reservationId());
    }

    private void sendAndMark(OrderMessage message) {
        try {
            Optional<Sender.Position> position;
            try {
                position = sender.send(message);
            } catch (Exception e) {
                log.warn("cannot send {}; the daemon sends it again: {}", message, e.toString());
                if (e instanceof InterruptedException) {
                    Thread.currentThread().interrupt();
                }
                marks.sendUnknown(message, "send_failed");
                return;
            }
            if (position.isEmpty()) {
                marks.enqueued(message);
            } else {
                var at = position.get();
                marks.enqueued(message, at.broker(), at.queueId(), at.queueOffset(), at.offsetMsgId());
            }
        } catch (Redis.Failure e) {
            log.warn("cannot mark {}; the daemon catches up: {}", message, e.getMessage());
        }
    }
}
