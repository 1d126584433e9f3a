package seckill.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import seckill.contract.Finding.Rank;
import seckill.contract.Reservations.Answer;

/** Collects what several versions show of one request. */
final class Search {
    private final Redis redis;
    private final Duration ttl;
    private final Request request;
    private final List<String> reservationIds = new ArrayList<>();
    private final List<Finding> findings = new ArrayList<>();

    Search(Redis redis, Duration ttl, Request request) {
        this.redis = redis;
        this.ttl = ttl;
        this.request = request;
    }

    /** Reads the user's bucket. If it need not exist, a missing bucket counts as empty. */
    Finding read(Sale sale, boolean mustExist) {
        Finding finding = find(sale, mustExist);
        add(sale, finding);
        return finding;
    }

    /** Adds a version that is not read from Redis. */
    void add(Sale sale, Finding finding) {
        reservationIds.add(request.reservationId(sale));
        findings.add(finding);
    }

    List<String> reservationIds() {
        return reservationIds;
    }

    List<Finding> findings() {
        return findings;
    }

    /** PostgreSQL's outcome of a reservation replaces what Redis shows. */
    void apply(Map<String, String> outcomes) {
        outcomes.forEach((id, code) -> {
            int version = reservationIds.indexOf(id);
            Rank shown = findings.get(version).rank();
            boolean redisHasRejection = code.equals("QUEUED") && (shown == Rank.RELEASING || shown == Rank.RELEASED);
            if (!redisHasRejection) {
                findings.set(version, Finding.of(new Answer(code, id), true));
            }
        });
    }

    Finding best() {
        return Collections.min(findings, Comparator.comparing(Finding::rank));
    }

    private Finding find(Sale sale, boolean mustExist) {
        try {
            return MasterReads.run(redis, sale.scopeOf(request.user()), connection -> find(connection, sale, mustExist),
                    finding -> finding.atLeast(Rank.QUEUED));
        } catch (Redis.Failure e) {
            return Finding.doubtful(Rank.UNKNOWN, e.getMessage());
        }
    }

    private Finding find(Redis connection, Sale sale, boolean mustExist) throws Redis.Failure {
        var reservations = new Reservations(connection, sale, ttl);
        String user = request.user();
        Scope scope = sale.scopeOf(user);

        boolean hasMeta = reservations.hasMeta(user);
        Finding finding = Finding.of(reservations.find(user, request.id()).orElse(Finding.NOT_FOUND), hasMeta);
        if (finding.atLeast(Rank.RELEASED)) {
            return finding;
        }

        String id = request.reservationId(sale);
        if (id.equals(connection.value(scope.userKey(user)))) {
            return Finding.doubtful(Rank.UNKNOWN, "reservation " + id + " is missing in Redis");
        }
        if (finding.rank() == Rank.NOT_FOUND && mustExist && !hasMeta) {
            return Finding.doubtful(Rank.BUCKET_MISSING, scope.tag() + " is missing: run reconciler status");
        }
        return finding;
    }
}
