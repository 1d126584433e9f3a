# Alerts of the reconciler (docs/runbooks has a page for each).
#
# Thresholds are those of the design: change the numbers here if your objectives
# differ, and the test of the rules (alerts.test.yaml) with them.
#
# Several installations may share one Prometheus. The instances of each must differ from those of
# the others in one of these labels: cluster, namespace, job, env, environment, installation.
groups:
  - name: seckill-daemon
    rules:
      - alert: SeckillReconcilerDown
        # The subquery remembers each installation's last state for a day: 1 if it was scraped, 0 if it was
        # relabeled, that is, if its series ended while a new one began for the same instance. A target
        # that still fails its scrapes was not relabeled, and a series that has run next to another is not new.
        # Keep `up` out of the subquery, where it would load a day of samples for every target of this Prometheus.
        expr: |-
          (
            (
              last_over_time((
                group by (cluster, namespace, job, env, environment, installation) (seckill_lease_held)
                or 0 * group by (cluster, namespace, job, env, environment, installation) (
                  (seckill_lease_held offset 10m unless seckill_lease_held)
                  and on (instance) (
                    seckill_lease_held unless last_over_time(seckill_lease_held[2m] offset 10m)
                    unless last_over_time((seckill_lease_held and on (instance) count by (instance) (seckill_lease_held) > 1)[1d:1m] offset 10m)
                  )
                )
              )[1d:1m]) == 1
              or group by (cluster, namespace, job, env, environment, installation) (
                last_over_time(seckill_lease_held[1d])
                and on (instance, cluster, namespace, job, env, environment, installation) up == 0
              )
            )
            unless group by (cluster, namespace, job, env, environment, installation) (seckill_lease_held)
          )
          or on () absent(seckill_lease_held)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'No reconciler is being scraped'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcilerDown.md
      - alert: SeckillNobodyWorks
        expr: 'sum by (cluster, namespace, job, env, environment, installation) (seckill_lease_held) == 0'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'No leader: every reconciler is on standby'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillNobodyWorks.md
      - alert: SeckillLeaseLost
        expr: 'increase(seckill_lease_losses_total[15m]) > 0'
        labels:
          severity: warning
        annotations:
          summary: 'The reconciler leader lost its lease'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillLeaseLost.md
      - alert: SeckillJobNotSucceeding
        expr: 'time() - seckill_job_last_success_timestamp_seconds{worker!~"purge|rebalance|reconcile-.*"} > 300 and on (instance, cluster, namespace, job, env, environment, installation) seckill_lease_held == 1'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Job {{ $labels.worker }} has not succeeded for {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillJobNotSucceeding.md
      - alert: SeckillScopesSkipped
        expr: 'max by (instance, cluster, namespace, job, env, environment, installation) (seckill_job_skipped_scopes) > 0'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Jobs are skipping {{ $value }} buckets that need an operator'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillScopesSkipped.md
      - alert: SeckillJobHalted
        # Maintenance of PostgreSQL halts releases for seconds. Its task has no age unless data was lost.
        # The series begins when a standby takes over, so it must also be two minutes old.
        expr: 'seckill_job_halted > 0 and on (job, instance) ((min_over_time(seckill_job_halted[2m]) > 0 and seckill_job_halted offset 2m) or seckill_tasks_oldest_age_seconds{kind=~"release_storm|control_failed|fence_not_ready|postgres_changed"} > 0)'
        labels:
          severity: critical
        annotations:
          summary: 'Releases are halted in {{ $value }} buckets'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillJobHalted.md
      - alert: SeckillReturnsHalted
        expr: 'seckill_tasks_open{kind="return_storm"} > 0'
        labels:
          severity: warning
        annotations:
          summary: 'Reselling is halted in {{ $value }} buckets'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReturnsHalted.md
  - name: seckill-services
    rules:
      - alert: SeckillDependencyDown
        expr: 'seckill_dependency_up == 0'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.dependency }} is unavailable'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillDependencyDown.md
      - alert: SeckillBrokerDown
        expr: 'seckill_rocketmq_broker_up == 0'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Broker {{ $labels.broker }} is not responding'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBrokerDown.md
      - alert: SeckillConsumerGroupUnknown
        expr: 'seckill_rocketmq_group_known == 0 and on (instance, cluster, namespace, job, env, environment, installation) seckill_dependency_up{dependency="rocketmq"} == 1'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The order consumer group was not found on any broker'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillConsumerGroupUnknown.md
      - alert: SeckillEvidenceFailing
        expr: 'sum by (source, cluster, namespace, job, env, environment, installation) (rate(seckill_evidence_failures_total[10m])) / sum by (source, cluster, namespace, job, env, environment, installation) (rate(seckill_evidence_queries_total[10m])) > 0.5'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Most evidence lookups in {{ $labels.source }} are failing'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillEvidenceFailing.md
  - name: seckill-backlog
    rules:
      - alert: SeckillHarm
        expr: 'seckill_condition{status="true"} == 1'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'A problem in a sale is affecting customers: {{ $labels.type }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillHarm.md
      - alert: SeckillSalePaused
        expr: 'seckill_sales_paused > 0'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Sales that are still paused: {{ $value }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSalePaused.md
      - alert: SeckillBuyersUnserved
        # The gauge stays 0 until buyers have waited, so the rule needs no `for`.
        expr: 'seckill_buyers_unserved > 0'
        labels:
          severity: critical
        annotations:
          summary: 'Consumer group {{ $labels.group }} is serving nobody. Waiting buyers: {{ $value }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBuyersUnserved.md
      - alert: SeckillBuyersWaiting
        # A queue that drains in time pages nobody.
        expr: 'max by (instance, cluster, namespace, job, env, environment, installation) (seckill_buyer_longest_wait_seconds) > 60 unless on (instance, cluster, namespace, job, env, environment, installation) seckill_condition{type="BuyersStuck", status="false"} == 1'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Buyers have waited up to {{ $value | humanizeDuration }} for their order'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBuyersWaiting.md
      - alert: SeckillSendPendingOld
        expr: 'seckill_send_pending_oldest_age_seconds > 60'
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'The oldest unsent reservation has been due for {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSendPendingOld.md
      - alert: SeckillReservationsOverdue
        expr: 'seckill_reservation_expired_oldest_age_seconds > 300'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The oldest expired reservation has been due for {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReservationsOverdue.md
      - alert: SeckillScopesUnreadable
        expr: 'seckill_scopes{state="unreadable"} > 0'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} live buckets cannot be read, so their backlog is unknown'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillScopesUnreadable.md
      - alert: SeckillLostMessages
        # Row 10 resends a consumed message, and row 14 may release it later. Separate sums count it only once.
        # The last term counts what a new process met before its first scrape.
        expr: '(sum by (instance, cluster, namespace, job, env, environment, installation) (increase(seckill_decisions_total{row=~"12|14"}[10m])) > 100 or sum by (instance, cluster, namespace, job, env, environment, installation) (increase(seckill_decisions_total{row=~"10|12",verb="resend"}[10m])) > 100 or ((sum by (instance, cluster, namespace, job, env, environment, installation) (seckill_decisions_total{row=~"12|14"}) > 100 or sum by (instance, cluster, namespace, job, env, environment, installation) (seckill_decisions_total{row=~"10|12",verb="resend"}) > 100) and on (instance, cluster, namespace, job, env, environment, installation) time() - process_start_time_seconds < 600)) and on (instance, cluster, namespace, job, env, environment, installation) seckill_acting == 1'
        labels:
          severity: warning
        annotations:
          summary: 'Many messages are lost, or consumed without an order'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillLostMessages.md
      - alert: SeckillTasksWaiting
        expr: 'seckill_tasks_oldest_age_seconds > 3600'
        labels:
          severity: warning
        annotations:
          summary: 'A task of kind {{ $labels.kind }} has needed an operator for {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillTasksWaiting.md
      - alert: SeckillTransferStuck
        expr: 'seckill_bucket_transfer_oldest_age_seconds > 3600'
        labels:
          severity: warning
        annotations:
          summary: 'A transfer between buckets has been pending for {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillTransferStuck.md
  - name: seckill-stock
    rules:
      - alert: SeckillStockDeviation
        expr: 'seckill_stock_deviating_scopes > 0 or seckill_stock_invariant_deviation != 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Stock in Redis does not add up'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillStockDeviation.md
      - alert: SeckillCountDrift
        expr: 'seckill_stock_count_deviation != 0'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Reserved units and reservations differ by {{ $value }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillCountDrift.md
      - alert: SeckillScopeMissing
        expr: 'seckill_scopes{state="missing"} > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} live buckets are missing their meta or stock key in Redis'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillScopeMissing.md
      - alert: SeckillReconcileDrift
        expr: 'seckill_reconcile_verdict{verdict="drift"} == 1 or (seckill_reconcile_scopes{verdict="drift"} > 0 unless ignoring (verdict) seckill_reconcile_verdict{verdict="consistent"} == 1)'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The last {{ $labels.mode }} reconciliation found drift'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileDrift.md
      - alert: SeckillReconcileIncomplete
        expr: 'seckill_reconcile_verdict{verdict="incomplete"} == 1'
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The last {{ $labels.mode }} reconciliation could not read all data'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileIncomplete.md
      - alert: SeckillReconcileStale
        expr: 'seckill_reconcile_overdue_seconds{mode="quick"} > 900 or seckill_reconcile_overdue_seconds{mode="deep"} > 86400'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.mode }} reconciliation is overdue by {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileStale.md
      - alert: SeckillReportsPilingUp
        expr: 'seckill_reports_overdue_seconds > 691200'
        labels:
          severity: warning
        annotations:
          summary: 'Reports in {{ $labels.place }} are {{ $value | humanizeDuration }} past their retention'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReportsPilingUp.md
      - alert: SeckillBucketsUneven
        expr: 'seckill_bucket_soldout_uneven_seconds > 300'
        labels:
          severity: info
        annotations:
          summary: 'A bucket is sold out while another in the same sale has stock'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBucketsUneven.md
  - name: seckill-redis
    rules:
      - alert: SeckillRedisNodeDown
        expr: 'seckill_redis_up == 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Redis server {{ $labels.node }} is not responding'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisNodeDown.md
      - alert: SeckillRedisClusterDown
        expr: 'seckill_cluster_state == 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Redis node {{ $labels.node }} reports that the cluster is down'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisClusterDown.md
      - alert: SeckillRedisEvicts
        expr: 'increase(seckill_evicted_keys_total[15m]) > 0 or seckill_evictions_unreconciled > 0'
        labels:
          severity: critical
        annotations:
          summary: 'Redis server {{ $labels.node }} ran out of memory and evicted keys'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisEvicts.md
      - alert: SeckillRedisMemoryHigh
        expr: 'seckill_used_memory_bytes / seckill_maxmemory_bytes > 0.7'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Redis server {{ $labels.node }} is using {{ $value | humanizePercentage }} of its memory'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisMemoryHigh.md
      - alert: SeckillRedisMemoryFull
        expr: 'seckill_used_memory_bytes / seckill_maxmemory_bytes > 0.8'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Redis server {{ $labels.node }} is using {{ $value | humanizePercentage }} of its memory'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisMemoryFull.md
      - alert: SeckillRedisReplicasMissing
        expr: 'seckill_connected_replicas < 1 or seckill_redis_good_replicas < 1'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Master {{ $labels.node }} has no replica to fail over to'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisReplicasMissing.md
      - alert: SeckillRedisReplicationLag
        expr: 'seckill_replication_lag_seconds > 2 or seckill_replication_lag_bytes > 8388608'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'A replica of {{ $labels.node }} is lagging'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisReplicationLag.md
      - alert: SeckillRedisAofFailing
        expr: 'seckill_redis_aof_last_write_ok == 0'
        labels:
          severity: critical
        annotations:
          summary: 'The append-only file of {{ $labels.node }} cannot be written'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisAofFailing.md
      - alert: SeckillRedisClockSkew
        expr: 'abs(seckill_redis_clock_offset_seconds) > 0.5'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Clock skew between {{ $labels.node }} and PostgreSQL is {{ $value }} s'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisClockSkew.md
      - alert: SeckillRedisSlowCommands
        expr: 'increase(seckill_redis_slowlog_entries_total[10m]) > 100'
        labels:
          severity: warning
        annotations:
          summary: 'Many slow commands on {{ $labels.node }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisSlowCommands.md
      - alert: SeckillReserveSlow
        # The window is shorter than `for`, because a healthy rush is slow for some seconds.
        expr: 'histogram_quantile(0.99, sum by (le, cluster, namespace, job, env, environment, installation) (rate(seckill_reserve_lua_duration_seconds_bucket[3m]))) > 0.005'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'P99 latency of reserve.lua is {{ $value | humanizeDuration }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReserveSlow.md
      # A sale may end between two scrapes, so the next three fire at once. Failed calls are tolerated up to 1% of
      # all calls, but at least 2 and at most 100: one lost packet can fail a pipeline of 64.
      - alert: SeckillGatewayTimeouts
        expr: 'sum by (cluster, namespace, job, env, environment, installation) (increase(seckill_redis_timeout_total[3m])) > clamp(0.01 * sum by (cluster, namespace, job, env, environment, installation) (increase(seckill_reserve_lua_duration_seconds_count[3m])), 2, 100)'
        labels:
          severity: warning
        annotations:
          summary: 'Gateway calls to Redis are timing out'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayTimeouts.md
      - alert: SeckillGatewayOutcomesUnknown
        expr: 'sum by (cluster, namespace, job, env, environment, installation) (increase(seckill_redis_outcome_unknown_total[3m])) > clamp(0.01 * sum by (cluster, namespace, job, env, environment, installation) (increase(seckill_reserve_lua_duration_seconds_count[3m])), 2, 100)'
        labels:
          severity: warning
        annotations:
          summary: 'Gateways cannot tell whether some buyers reserved a unit'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayOutcomesUnknown.md
      - alert: SeckillGatewayShedding
        expr: 'sum by (cluster, namespace, job, env, environment, installation) (increase(seckill_requests_shed_total{reason!="lookup_limit"}[3m])) > 0'
        labels:
          severity: warning
        annotations:
          summary: 'Gateways are returning SYSTEM_BUSY without calling Redis'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayShedding.md
      - alert: SeckillCatalogMismatch
        expr: 'seckill_catalog_mismatch > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The catalog of gateway {{ $labels.instance }} has the wrong {{ $labels.kind }} for {{ $value }} SKUs'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillCatalogMismatch.md
      - alert: SeckillSKUStopped
        expr: 'seckill_sku_stopped > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Gateway {{ $labels.instance }} has stopped selling {{ $value }} SKUs'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSKUStopped.md
      - alert: SeckillBigKeys
        expr: 'seckill_big_key_max_bytes > 16777216 or seckill_request_shard_max_fields > 50000'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A Redis key has grown large'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBigKeys.md
      - alert: SeckillRequestShardSkew
        expr: 'seckill_request_shard_skew_ratio > 2'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Request ids are unevenly distributed across the 256 shards'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRequestShardSkew.md
  - name: seckill-gateway
    rules:
      - alert: SeckillGatewayDown
        # An instance that service discovery has removed does not count.
        expr: 'up == 0 and on (instance, cluster, namespace, job, env, environment, installation) last_over_time(seckill_gateway_build_info[1d])'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Gateway {{ $labels.instance }} is not responding'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayDown.md
      - alert: SeckillSaleNotFound
        # The reason not_on_sale is a final answer to a stale link, and unread is left to the next alert.
        expr: 'sum by (reason, instance, cluster, namespace, job, env, environment, installation) (rate(seckill_sale_not_found_total{reason=~"missing|unusable"}[3m])) > 0'
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Gateway {{ $labels.instance }} keeps turning buyers away from a sale that is {{ $labels.reason }} in Redis'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSaleNotFound.md
      # Calls of /v1/buy count under the routes reserve and lookup.
      - alert: SeckillGatewayBusy
        # One stuck app asks about once a second, so all instances together must exceed that, as in the daemon's rule.
        # The previous alert stands in only if it explains most of these answers.
        expr: |-
          sum by (instance, cluster, namespace, job, env, environment, installation) (rate(seckill_gateway_http_busy_total[3m]))
          > 0.5 * sum by (instance, cluster, namespace, job, env, environment, installation) (rate(seckill_gateway_http_responses_total{route=~"reserve|lookup",status="200"}[3m]))
          and ignoring (instance) sum by (cluster, namespace, job, env, environment, installation) (rate(seckill_gateway_http_busy_total[3m])) > 2
          unless sum by (instance, cluster, namespace, job, env, environment, installation) (rate(seckill_sale_not_found_total{reason=~"missing|unusable"}[3m]))
          > 0.5 * sum by (instance, cluster, namespace, job, env, environment, installation) (rate(seckill_gateway_http_busy_total[3m]))
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Gateway {{ $labels.instance }} answers most buyers with SYSTEM_BUSY'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayBusy.md
      # A sale may end between two scrapes, so the next two fire at once: when most fail, and more than 10.
      - alert: SeckillGatewayRejectsCalls
        # The three counters have different labels, so `or` keeps them all.
        expr: |-
          sum by (instance, cluster, namespace, job, env, environment, installation) (
            increase(seckill_gateway_http_responses_total{route=~"reserve|lookup",status!="200"}[3m])
            or increase(seckill_gateway_http_connections_refused_total[3m])
            or increase(seckill_gateway_http_unhandled_total[3m])
          )
          > clamp_min(sum by (instance, cluster, namespace, job, env, environment, installation) (increase(seckill_gateway_http_responses_total{route=~"reserve|lookup",status="200"}[3m])), 10)
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} rejects most calls of the backend'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayRejectsCalls.md
      - alert: SeckillGatewayNotSending
        expr: |-
          sum by (instance, cluster, namespace, job, env, environment, installation) (increase(seckill_gateway_messages_total{outcome!="stored"}[3m]))
          > clamp_min(sum by (instance, cluster, namespace, job, env, environment, installation) (increase(seckill_gateway_messages_total{outcome="stored"}[3m])), 10)
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} leaves most order messages to the daemon'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayNotSending.md
      - alert: SeckillGatewayDependencyDown
        expr: 'seckill_gateway_dependency_up == 0'
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} cannot use {{ $labels.dependency }}'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayDependencyDown.md
      - alert: SeckillGatewayCertificateExpiring
        expr: 'seckill_gateway_certificate_expiry_timestamp_seconds - time() < 7 * 86400'
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} has a certificate that has expired or expires within a week'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayCertificateExpiring.md
      - alert: SeckillGatewaysDiffer
        # It outlasts a rolling update. The label all_keys is left out: new_keys may differ until the roll that uses them.
        expr: 'count by (cluster, namespace, job, env, environment, installation) (count by (key, messages, cluster, namespace, job, env, environment, installation) (seckill_gateway_config_info)) > 1'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Gateways have different keys or send different order messages'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewaysDiffer.md
      - alert: SeckillGatewayReloadRefused
        expr: 'seckill_gateway_reload_refused == 1'
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} has refused its new settings'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayReloadRefused.md
  - name: seckill-consumer
    rules:
      - alert: SeckillConsumerNotReady
        expr: 'seckill_consume_ready == 0'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Consumer {{ $labels.instance }} cannot place orders'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillConsumerNotReady.md
      - alert: SeckillConsumerRetries
        # One burst stays in the window for two minutes, so it does not fire.
        expr: 'sum by (cluster, namespace, job, env, environment, installation) (increase(seckill_consume_messages_total{outcome="retry"}[2m])) > 0'
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'Consumers keep handing order messages back to RocketMQ'
          runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillConsumerRetries.md
