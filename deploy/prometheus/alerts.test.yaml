# Unit tests of alerts.yaml: each alert fires for what it is about and for nothing beside it, and a healthy
# installation fires none.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: SeckillReconcilerDown
    interval: 1m
    input_series: []
    alert_rule_test:
      - alertname: SeckillReconcilerDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: 'No reconciler is being scraped'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcilerDown.md
  - name: A new label and a later redeployment do not alert, but a later outage does
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a"}', values: '1x14 stale'}
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '_x15 1x19 stale'}
      - {series: 'seckill_lease_held{instance="b",env="production"}', values: '_x35 1x19 stale'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 18m
        exp_samples: []
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 50m
        exp_samples: []
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 70m
        exp_samples: [{labels: '{env="production"}', value: 1}]
  - name: A new label after a restart of Prometheus, which marks nothing stale
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a"}', values: '1x14'}
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '_x16 1x30'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 23m
        exp_samples: []
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 45m
        exp_samples: []
  - name: A label that is changed back still alerts for a later outage
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '1x14 stale _x14 1x19 stale'}
      - {series: 'seckill_lease_held{instance="a",env="staging"}', values: '_x15 1x14 stale'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 45m
        exp_samples: []
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 70m
        exp_samples: [{labels: '{env="production"}', value: 1}]
  - name: A new installation hides no outage
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '1x14 stale'}
      - {series: 'seckill_lease_held{instance="b",env="staging"}', values: '_x15 1x45'}
      - {series: 'seckill_lease_held{instance="a",env="staging"}', values: '_x40 1x20'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{labels: '{env="production"}', value: 1}]
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 55m
        exp_samples: [{labels: '{env="production"}', value: 1}]
  - name: A restart of another installation with the same instance label hides no outage
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '1x29 stale'}
      - {series: 'seckill_lease_held{instance="a",env="staging"}', values: '1x24 stale _x10 1x30'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 55m
        exp_samples: [{labels: '{env="production"}', value: 1}]
  - name: Nor does its first start
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '1x29 stale'}
      - {series: 'up{instance="a",env="production"}', values: '1x29 0x30'}
      - {series: 'seckill_lease_held{instance="a",env="staging"}', values: '_x32 1x30'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 55m
        exp_samples: [{labels: '{env="production"}', value: 1}]
  - name: One of two installations with the same instance label is relabeled
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a",env="prod"}', values: '1x29 stale'}
      - {series: 'seckill_lease_held{instance="a",env="production"}', values: '_x30 1x30'}
      - {series: 'seckill_lease_held{instance="a",env="staging"}', values: '1x60'}
    promql_expr_test:
      - expr: 'count by (env) (ALERTS{alertname="SeckillReconcilerDown",alertstate="firing"})'
        eval_time: 55m
        exp_samples: []
  - name: SeckillNobodyWorks
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a"}', values: '0x10'}
      - {series: 'seckill_lease_held{instance="b"}', values: '0x10'}
    alert_rule_test:
      - alertname: SeckillNobodyWorks
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: 'No leader: every reconciler is on standby'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillNobodyWorks.md
  - name: SeckillLeaseLost
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a"}', values: '1x10'}
      - {series: 'seckill_lease_losses_total{instance="a"}', values: '0 0 1 1 1 1 1'}
    alert_rule_test:
      - alertname: SeckillLeaseLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'The reconciler leader lost its lease'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillLeaseLost.md
  - name: SeckillJobNotSucceeding
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a"}', values: '1x20'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="fencer"}', values: '0x20'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="scanner"}', values: '0+60x20'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="reconcile-deep"}', values: '0x20'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="reconcile-quick"}', values: '0x20'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="rebalance"}', values: '0x20'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="purge"}', values: '0x20'}
    alert_rule_test:
      - alertname: SeckillJobNotSucceeding
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, worker: fencer}
            exp_annotations:
              summary: 'Job fencer has not succeeded for 10m 0s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillJobNotSucceeding.md
  - name: SeckillScopesSkipped
    interval: 1m
    input_series:
      - {series: 'seckill_job_skipped_scopes{instance="a",worker="scanner"}', values: '0x4 2x5'}
      - {series: 'seckill_job_skipped_scopes{instance="a",worker="fencer"}', values: '0x4 2x5'}
    alert_rule_test:
      - {alertname: SeckillScopesSkipped, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillScopesSkipped
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Jobs are skipping 2 buckets that need an operator'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillScopesSkipped.md
  - name: SeckillJobHalted
    interval: 1m
    input_series:
      - {series: 'seckill_job_halted{instance="a",worker="compensator"}', values: '0 2 2 2 0 2'}
      - {series: 'seckill_tasks_oldest_age_seconds{instance="a",kind="postgres_changed"}', values: '_ 0 0 0 0 20'}
    alert_rule_test:
      - {alertname: SeckillJobHalted, eval_time: 1m, exp_alerts: []}
      - alertname: SeckillJobHalted
        eval_time: 3m
        exp_alerts: &halted
          - exp_labels: {severity: critical, instance: a, worker: compensator}
            exp_annotations:
              summary: 'Releases are halted in 2 buckets'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillJobHalted.md
      - {alertname: SeckillJobHalted, eval_time: 5m, exp_alerts: *halted}
  - name: a standby takes over during maintenance
    interval: 1m
    input_series:
      - {series: 'seckill_job_halted{instance="a",worker="compensator"}', values: '_x5 2 2 0 0'}
    alert_rule_test:
      - {alertname: SeckillJobHalted, eval_time: 5m, exp_alerts: []}
      - {alertname: SeckillJobHalted, eval_time: 6m, exp_alerts: []}
  - name: a standby takes over, and the halt lasts
    interval: 1m
    input_series:
      - {series: 'seckill_job_halted{instance="a",worker="compensator"}', values: '_x5 2x3'}
    alert_rule_test:
      - {alertname: SeckillJobHalted, eval_time: 7m, exp_alerts: *halted}
  - name: a standby takes over a halt that needs an operator
    interval: 1m
    input_series:
      - {series: 'seckill_job_halted{instance="a",worker="compensator"}', values: '_x5 2'}
      - {series: 'seckill_tasks_oldest_age_seconds{instance="a",kind="release_storm"}', values: '_x5 90'}
    alert_rule_test:
      - {alertname: SeckillJobHalted, eval_time: 5m, exp_alerts: *halted}
  - name: SeckillReturnsHalted
    interval: 1m
    input_series:
      - {series: 'seckill_tasks_open{kind="return_storm"}', values: '_ 2 stale'}
      - {series: 'seckill_tasks_open{kind="returns_waiting"}', values: '1x2'}
    alert_rule_test:
      - alertname: SeckillReturnsHalted
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, kind: return_storm}
            exp_annotations:
              summary: 'Reselling is halted in 2 buckets'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReturnsHalted.md
      - {alertname: SeckillReturnsHalted, eval_time: 2m, exp_alerts: []}
  - name: SeckillDependencyDown
    interval: 1m
    input_series:
      - {series: 'seckill_dependency_up{dependency="postgres",instance="a"}', values: '0x10'}
      - {series: 'seckill_dependency_up{dependency="redis",instance="a"}', values: '1x10'}
    alert_rule_test:
      - alertname: SeckillDependencyDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, dependency: postgres}
            exp_annotations:
              summary: 'postgres is unavailable'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillDependencyDown.md
  - name: SeckillBrokerDown
    interval: 1m
    input_series:
      - {series: 'seckill_rocketmq_broker_up{broker="b1"}', values: '0x10'}
      - {series: 'seckill_rocketmq_broker_up{broker="b2"}', values: '1x10'}
    alert_rule_test:
      - alertname: SeckillBrokerDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, broker: b1}
            exp_annotations:
              summary: 'Broker b1 is not responding'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBrokerDown.md
  - name: SeckillConsumerGroupUnknown
    interval: 1m
    input_series:
      - {series: 'seckill_rocketmq_group_known{instance="a"}', values: '0x10'}
      - {series: 'seckill_dependency_up{dependency="rocketmq",instance="a"}', values: '1x10'}
    alert_rule_test:
      - alertname: SeckillConsumerGroupUnknown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'The order consumer group was not found on any broker'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillConsumerGroupUnknown.md
  - name: SeckillEvidenceFailing
    interval: 1m
    input_series:
      - {series: 'seckill_evidence_queries_total{source="rocketmq"}', values: '0+100x40'}
      - {series: 'seckill_evidence_failures_total{source="rocketmq",cause="broker_missing"}', values: '0+90x40'}
      - {series: 'seckill_evidence_queries_total{source="postgres"}', values: '0+100x40'}
      - {series: 'seckill_evidence_failures_total{source="postgres",cause="error"}', values: '0+10x40'}
    alert_rule_test:
      - alertname: SeckillEvidenceFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, source: rocketmq}
            exp_annotations:
              summary: 'Most evidence lookups in rocketmq are failing'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillEvidenceFailing.md
  - name: SeckillBuyersWaiting
    interval: 1m
    input_series:
      - {series: 'seckill_buyer_longest_wait_seconds{instance="a",cause="queued"}', values: '0 0 90 150 210'}
      - {series: 'seckill_buyer_longest_wait_seconds{instance="a",cause="lost"}', values: '40x4'}
    alert_rule_test:
      - {alertname: SeckillBuyersWaiting, eval_time: 1m, exp_alerts: []}
      - alertname: SeckillBuyersWaiting
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: 'Buyers have waited up to 2m 30s for their order'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBuyersWaiting.md
  - name: SeckillBuyersUnserved
    interval: 1m
    input_series:
      - {series: 'seckill_buyers_unserved{instance="a",group="orders",topic="t"}', values: '0 0 100'}
    alert_rule_test:
      - {alertname: SeckillBuyersUnserved, eval_time: 1m, exp_alerts: []}
      - alertname: SeckillBuyersUnserved
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, group: orders, topic: t}
            exp_annotations:
              summary: 'Consumer group orders is serving nobody. Waiting buyers: 100'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBuyersUnserved.md
  - name: SeckillSalePaused
    interval: 1m
    input_series:
      - {series: 'seckill_sales_paused{instance="a"}', values: '200x20'}
    alert_rule_test:
      - {alertname: SeckillSalePaused, eval_time: 14m, exp_alerts: []}
      - alertname: SeckillSalePaused
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Sales that are still paused: 200'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSalePaused.md
  - name: SeckillHarm, and a queue that drains
    interval: 1m
    input_series:
      - {series: 'seckill_buyer_longest_wait_seconds{instance="a",cause="queued"}', values: '90+60x5'}
      - {series: 'seckill_condition{instance="a",type="BuyersStuck",status="false"}', values: '1x5'}
      - {series: 'seckill_condition{instance="a",type="BuyersStuck",status="true"}', values: '0x5'}
      - {series: 'seckill_condition{instance="a",type="UnitsUnsold",status="true"}', values: '0 0 0 1 1 1'}
    alert_rule_test:
      - {alertname: SeckillBuyersWaiting, eval_time: 5m, exp_alerts: []}
      - {alertname: SeckillHarm, eval_time: 2m, exp_alerts: []}
      - alertname: SeckillHarm
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, type: UnitsUnsold, status: 'true'}
            exp_annotations:
              summary: 'A problem in a sale is affecting customers: UnitsUnsold'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillHarm.md
  - name: A drift that is over
    interval: 1m
    input_series:
      - {series: 'seckill_reconcile_verdict{mode="deep",verdict="consistent"}', values: '1x20'}
      - {series: 'seckill_reconcile_scopes{mode="deep",verdict="drift"}', values: '1x20'}
    alert_rule_test:
      - {alertname: SeckillReconcileDrift, eval_time: 15m, exp_alerts: []}
  - name: A working installation hides no other
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{namespace="staging",instance="a"}', values: '1x40'}
      - {series: 'seckill_lease_held{namespace="production",instance="a"}', values: '0x10 stale'}
      - {series: 'seckill_evidence_queries_total{namespace="staging",source="rocketmq"}', values: '0+1000x40'}
      - {series: 'seckill_evidence_queries_total{namespace="production",source="rocketmq"}', values: '0+100x40'}
      - {series: 'seckill_evidence_failures_total{namespace="production",source="rocketmq"}', values: '0+90x40'}
    alert_rule_test:
      - alertname: SeckillNobodyWorks
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, namespace: production}
            exp_annotations:
              summary: 'No leader: every reconciler is on standby'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillNobodyWorks.md
      - alertname: SeckillReconcilerDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, namespace: production}
            exp_annotations:
              summary: 'No reconciler is being scraped'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcilerDown.md
      - alertname: SeckillEvidenceFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: production, source: rocketmq}
            exp_annotations:
              summary: 'Most evidence lookups in rocketmq are failing'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillEvidenceFailing.md
  - name: SeckillSendPendingOld
    interval: 1m
    input_series:
      - {series: 'seckill_send_pending_oldest_age_seconds{instance="a"}', values: '120x10'}
    alert_rule_test:
      - alertname: SeckillSendPendingOld
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: 'The oldest unsent reservation has been due for 2m 0s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSendPendingOld.md
  - name: SeckillReservationsOverdue
    interval: 1m
    input_series:
      - {series: 'seckill_reservation_expired_oldest_age_seconds{instance="a"}', values: '600x20'}
    alert_rule_test:
      - alertname: SeckillReservationsOverdue
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'The oldest expired reservation has been due for 10m 0s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReservationsOverdue.md
  - name: SeckillScopesUnreadable
    interval: 1m
    input_series:
      - {series: 'seckill_scopes{state="unreadable"}', values: '3x5'}
      - {series: 'seckill_scopes{state="absent"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillScopesUnreadable
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, state: unreadable}
            exp_annotations:
              summary: '3 live buckets cannot be read, so their backlog is unknown'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillScopesUnreadable.md
  - name: SeckillLostMessages
    interval: 1m
    input_series:
      - {series: 'seckill_acting{instance="a"}', values: '1x20'}
      - {series: 'seckill_acting{instance="b"}', values: '1x20'}
      - {series: 'seckill_acting{instance="c"}', values: '0x20'}
      - {series: 'seckill_decisions_total{instance="c",row="12",verb="resend"}', values: '0+20x20'}
      - {series: 'seckill_decisions_total{instance="a",row="12",verb="resend"}', values: '0+20x20'}
      - {series: 'seckill_decisions_total{instance="a",row="6",verb="advance"}', values: '0+500x20'}
      - {series: 'seckill_decisions_total{instance="b",row="14",verb="release"}', values: '0+1x20'}
    alert_rule_test:
      - alertname: SeckillLostMessages
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Many messages are lost, or consumed without an order'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillLostMessages.md
  - name: SeckillLostMessages counts a consumed message once, whether or not its resend helps
    interval: 1m
    input_series:
      - {series: 'seckill_acting{instance="a"}', values: '1x20'}
      - {series: 'seckill_acting{instance="b"}', values: '1x20'}
      - {series: 'seckill_decisions_total{instance="a",row="10",verb="resend"}', values: '0+20x20'}
      - {series: 'seckill_decisions_total{instance="b",row="10",verb="resend"}', values: '0+8x20'}
      - {series: 'seckill_decisions_total{instance="b",row="10",verb="wait"}', values: '0+500x20'}
      - {series: 'seckill_decisions_total{instance="b",row="14",verb="release"}', values: '0+8x20'}
    alert_rule_test:
      - alertname: SeckillLostMessages
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Many messages are lost, or consumed without an order'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillLostMessages.md
  - name: SeckillLostMessages before the first scrape
    interval: 1m
    input_series:
      - {series: 'seckill_acting{instance="a"}', values: '1x20'}
      - {series: 'process_start_time_seconds{instance="a"}', values: '0x20'}
      - {series: 'seckill_decisions_total{instance="a",row="12",verb="resend"}', values: '500x20'}
    alert_rule_test:
      - alertname: SeckillLostMessages
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Many messages are lost, or consumed without an order'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillLostMessages.md
      - {alertname: SeckillLostMessages, eval_time: 15m, exp_alerts: []}
  - name: SeckillTasksWaiting
    interval: 1m
    input_series:
      - {series: 'seckill_tasks_oldest_age_seconds{kind="dead_letter"}', values: '7200x3'}
      - {series: 'seckill_tasks_oldest_age_seconds{kind="send_blocked"}', values: '60x3'}
    alert_rule_test:
      - alertname: SeckillTasksWaiting
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, kind: dead_letter}
            exp_annotations:
              summary: 'A task of kind dead_letter has needed an operator for 2h 0m 0s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillTasksWaiting.md
  - name: SeckillTransferStuck
    interval: 1m
    input_series:
      - {series: 'seckill_bucket_transfer_oldest_age_seconds{instance="a"}', values: '7200x3'}
    alert_rule_test:
      - alertname: SeckillTransferStuck
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'A transfer between buckets has been pending for 2h 0m 0s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillTransferStuck.md
  - name: SeckillStockDeviation
    interval: 1m
    input_series:
      - {series: 'seckill_stock_deviating_scopes{instance="a"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillStockDeviation
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: 'Stock in Redis does not add up'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillStockDeviation.md
  - name: SeckillCountDrift
    interval: 1m
    input_series:
      - {series: 'seckill_stock_count_deviation{instance="a"}', values: '3x20'}
    alert_rule_test:
      - alertname: SeckillCountDrift
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Reserved units and reservations differ by 3'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillCountDrift.md
  - name: SeckillScopeMissing
    interval: 1m
    input_series:
      - {series: 'seckill_scopes{state="missing"}', values: '1x5'}
      - {series: 'seckill_scopes{state="ACTIVE"}', values: '4x5'}
    alert_rule_test:
      - alertname: SeckillScopeMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, state: missing}
            exp_annotations:
              summary: '1 live buckets are missing their meta or stock key in Redis'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillScopeMissing.md
  - name: SeckillReconcileDrift
    interval: 1m
    input_series:
      - {series: 'seckill_reconcile_verdict{mode="quick",verdict="drift"}', values: '1x20'}
      - {series: 'seckill_reconcile_verdict{mode="deep",verdict="drift"}', values: '0x20'}
      - {series: 'seckill_reconcile_scopes{mode="quick",verdict="drift"}', values: '2x20'}
      - {series: 'seckill_reconcile_scopes{mode="deep",verdict="drift"}', values: '1x20'} # beside scopes that could not be read
    alert_rule_test:
      - alertname: SeckillReconcileDrift
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, mode: deep, verdict: drift}
            exp_annotations:
              summary: 'The last deep reconciliation found drift'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileDrift.md
          - exp_labels: {severity: warning, mode: quick, verdict: drift}
            exp_annotations:
              summary: 'The last quick reconciliation found drift'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileDrift.md
  - name: SeckillReconcileIncomplete
    interval: 1m
    input_series:
      - {series: 'seckill_reconcile_verdict{mode="deep",verdict="incomplete"}', values: '1x40'}
    alert_rule_test:
      - alertname: SeckillReconcileIncomplete
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, mode: deep, verdict: incomplete}
            exp_annotations:
              summary: 'The last deep reconciliation could not read all data'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileIncomplete.md
  - name: SeckillReconcileStale
    interval: 1m
    input_series:
      - {series: 'seckill_reconcile_overdue_seconds{mode="quick"}', values: '0+60x30'}
      - {series: 'seckill_reconcile_overdue_seconds{mode="deep"}', values: '0+60x30'}
    alert_rule_test:
      - alertname: SeckillReconcileStale
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, mode: quick}
            exp_annotations:
              summary: 'The quick reconciliation is overdue by 20m 0s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReconcileStale.md
  - name: SeckillReportsPilingUp
    interval: 1m
    input_series:
      - {series: 'seckill_reports_overdue_seconds{place="report_dir"}', values: '864000x3'}
      - {series: 'seckill_reports_overdue_seconds{place="postgres"}', values: '86400x3'}
    alert_rule_test:
      - alertname: SeckillReportsPilingUp
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, place: report_dir}
            exp_annotations:
              summary: 'Reports in report_dir are 10d 0h 0m 0s past their retention'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReportsPilingUp.md
  - name: SeckillBucketsUneven
    interval: 1m
    input_series:
      - {series: 'seckill_bucket_soldout_uneven_seconds', values: '400x3'}
    alert_rule_test:
      - alertname: SeckillBucketsUneven
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: info}
            exp_annotations:
              summary: 'A bucket is sold out while another in the same sale has stock'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBucketsUneven.md
  - name: SeckillRedisNodeDown
    interval: 1m
    input_series:
      - {series: 'seckill_redis_up{node="r1"}', values: '0x5'}
      - {series: 'seckill_redis_up{node="r2"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillRedisNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'Redis server r1 is not responding'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisNodeDown.md
  - name: SeckillRedisClusterDown
    interval: 1m
    input_series:
      - {series: 'seckill_cluster_state{node="r1"}', values: '0x5'}
      - {series: 'seckill_cluster_state{node="r2"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillRedisClusterDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'Redis node r1 reports that the cluster is down'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisClusterDown.md
  - name: SeckillRedisEvicts
    interval: 1m
    input_series:
      - {series: 'seckill_evicted_keys_total{node="r1"}', values: '0 5 5'}
      - {series: 'seckill_evicted_keys_total{node="r2"}', values: '0x3'}
      - {series: 'seckill_evicted_keys_total{node="r3"}', values: '7x30'} # from before it was monitored
      - {series: 'seckill_evictions_unreconciled{node="r1"}', values: '0 1x24 0x5'}
    alert_rule_test:
      - {alertname: SeckillRedisEvicts, eval_time: 30m, exp_alerts: []}
      - alertname: SeckillRedisEvicts
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'Redis server r1 ran out of memory and evicted keys'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisEvicts.md
      - alertname: SeckillRedisEvicts
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'Redis server r1 ran out of memory and evicted keys'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisEvicts.md
  - name: SeckillRedisMemoryHigh
    interval: 1m
    input_series:
      - {series: 'seckill_used_memory_bytes{node="r1"}', values: '75x10'}
      - {series: 'seckill_maxmemory_bytes{node="r1"}', values: '100x10'}
      - {series: 'seckill_used_memory_bytes{node="r2"}', values: '69x10'}
      - {series: 'seckill_maxmemory_bytes{node="r2"}', values: '100x10'}
    alert_rule_test:
      - alertname: SeckillRedisMemoryHigh
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, node: r1}
            exp_annotations:
              summary: 'Redis server r1 is using 75% of its memory'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisMemoryHigh.md
  - name: SeckillRedisMemoryFull
    interval: 1m
    input_series:
      - {series: 'seckill_used_memory_bytes{node="r1"}', values: '85x10'}
      - {series: 'seckill_maxmemory_bytes{node="r1"}', values: '100x10'}
      - {series: 'seckill_used_memory_bytes{node="r2"}', values: '75x10'}
      - {series: 'seckill_maxmemory_bytes{node="r2"}', values: '100x10'}
    alert_rule_test:
      - alertname: SeckillRedisMemoryFull
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'Redis server r1 is using 85% of its memory'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisMemoryFull.md
  - name: SeckillRedisReplicasMissing
    interval: 1m
    input_series:
      - {series: 'seckill_connected_replicas{node="r1"}', values: '0x5'}
      - {series: 'seckill_connected_replicas{node="r2"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillRedisReplicasMissing
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'Master r1 has no replica to fail over to'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisReplicasMissing.md
  - name: SeckillRedisReplicationLag
    interval: 1m
    input_series:
      - {series: 'seckill_replication_lag_seconds{node="r1"}', values: '9x5'}
      - {series: 'seckill_replication_lag_seconds{node="r2"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillRedisReplicationLag
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, node: r1}
            exp_annotations:
              summary: 'A replica of r1 is lagging'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisReplicationLag.md
  - name: SeckillRedisAofFailing
    interval: 1m
    input_series:
      - {series: 'seckill_redis_aof_last_write_ok{node="r1"}', values: '0x5'}
      - {series: 'seckill_redis_aof_last_write_ok{node="r2"}', values: '1x5'}
    alert_rule_test:
      - alertname: SeckillRedisAofFailing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, node: r1}
            exp_annotations:
              summary: 'The append-only file of r1 cannot be written'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisAofFailing.md
  - name: SeckillRedisClockSkew
    interval: 1m
    input_series:
      - {series: 'seckill_redis_clock_offset_seconds{node="r1"}', values: '-2x10'}
      - {series: 'seckill_redis_clock_offset_seconds{node="r2"}', values: '0.3x10'}
    alert_rule_test:
      - alertname: SeckillRedisClockSkew
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, node: r1}
            exp_annotations:
              summary: 'Clock skew between r1 and PostgreSQL is 2 s'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisClockSkew.md
  - name: SeckillRedisSlowCommands
    interval: 1m
    input_series:
      - {series: 'seckill_redis_slowlog_entries_total{node="r1"}', values: '0+50x20'}
      - {series: 'seckill_redis_slowlog_entries_total{node="r2"}', values: '0+1x20'}
    alert_rule_test:
      - alertname: SeckillRedisSlowCommands
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, node: r1}
            exp_annotations:
              summary: 'Many slow commands on r1'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRedisSlowCommands.md
  - name: SeckillReserveSlow
    interval: 1m
    input_series:
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="0.005"}', values: '0+50x20'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="0.012"}', values: '0+100x20'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="+Inf"}', values: '0+100x20'}
    alert_rule_test:
      - alertname: SeckillReserveSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'P99 latency of reserve.lua is 11.86ms'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillReserveSlow.md
  - name: a gateway is left behind by a roll for five minutes
    interval: 1m
    input_series:
      - {series: 'seckill_catalog_mismatch{instance="g1",kind="version"}', values: '0 2x4 0x5'}
      - {series: 'seckill_catalog_mismatch{instance="g1",kind="buckets"}', values: '0x11'}
    alert_rule_test:
      - {alertname: SeckillCatalogMismatch, eval_time: 1m, exp_alerts: []}
      - alertname: SeckillCatalogMismatch
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g1, kind: version}
            exp_annotations:
              summary: 'The catalog of gateway g1 has the wrong version for 2 SKUs'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillCatalogMismatch.md
      - {alertname: SeckillCatalogMismatch, eval_time: 8m, exp_alerts: []}
  - name: one gateway dies, one restarts, one is removed, and another program is down
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_build_info{instance="g1",version="1"}', values: '1x4 stale'}
      - {series: 'up{instance="g1"}', values: '1x4 0x10'}
      - {series: 'seckill_gateway_build_info{instance="g2",version="1"}', values: '1x4 stale 1x9'}
      - {series: 'up{instance="g2"}', values: '1x4 0 1x9'}
      - {series: 'seckill_gateway_build_info{instance="g3",version="1"}', values: '1x4 stale'}
      - {series: 'up{instance="g3"}', values: '1x4 stale'}
      - {series: 'up{instance="other"}', values: '0x15'}
    alert_rule_test:
      - {alertname: SeckillGatewayDown, eval_time: 5m, exp_alerts: []}
      - alertname: SeckillGatewayDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 is not responding'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayDown.md
  - name: one gateway has the wrong key prefix for ten minutes, and one cannot sell an imported sale
    interval: 1m
    input_series:
      - {series: 'seckill_sale_not_found_total{instance="g1",reason="missing"}', values: '0+600x10 6000x10'}
      - {series: 'seckill_gateway_http_busy_total{instance="g1",kind="scope_unknown"}', values: '0+600x10 6000x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="reserve",status="200"}', values: '0+600x21'}
      - {series: 'seckill_sale_not_found_total{instance="g2",reason="unusable"}', values: '0+1x10 10x10'}
    alert_rule_test:
      - {alertname: SeckillSaleNotFound, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillSaleNotFound
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g1, reason: missing}
            exp_annotations:
              summary: 'Gateway g1 keeps turning buyers away from a sale that is missing in Redis'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSaleNotFound.md
          - exp_labels: {severity: critical, instance: g2, reason: unusable}
            exp_annotations:
              summary: 'Gateway g2 keeps turning buyers away from a sale that is unusable in Redis'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSaleNotFound.md
      - {alertname: SeckillGatewayBusy, eval_time: 8m, exp_alerts: []}
      - {alertname: SeckillSaleNotFound, eval_time: 15m, exp_alerts: []}
  - name: stale links, and buyers who come a minute before their sale is created
    interval: 1m
    input_series:
      - {series: 'seckill_sale_not_found_total{instance="g1",reason="not_on_sale"}', values: '0+500x15'}
      - {series: 'seckill_sale_not_found_total{instance="g1",reason="missing"}', values: '0 0 900x13'}
    alert_rule_test:
      - {alertname: SeckillSaleNotFound, eval_time: 4m, exp_alerts: []}
      - {alertname: SeckillSaleNotFound, eval_time: 7m, exp_alerts: []}
      - {alertname: SeckillSaleNotFound, eval_time: 12m, exp_alerts: []}
  - name: one gateway has never reached Redis, and another sheds a tenth of its buyers
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_http_busy_total{instance="g1",kind="unreachable"}', values: '0+600x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="reserve",status="200"}', values: '0+600x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="availability",status="200"}', values: '0+9000x10'}
      - {series: 'seckill_gateway_http_busy_total{instance="g2",kind="overloaded"}', values: '0+600x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g2",route="reserve",status="200"}', values: '0+6000x10'}
    alert_rule_test:
      - {alertname: SeckillGatewayBusy, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillGatewayBusy
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 answers most buyers with SYSTEM_BUSY'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayBusy.md
  - name: one gateway lacks the token, one is out of connections, and one gets a few bad calls
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="reserve",status="200"}', values: '0x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="availability",status="200"}', values: '0+9000x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="reserve",status="401"}', values: '0x4 300x5'}
      - {series: 'seckill_gateway_http_connections_refused_total{instance="g1"}', values: '0x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g2",route="reserve",status="200"}', values: '0x4 100x5'}
      - {series: 'seckill_gateway_http_responses_total{instance="g2",route="reserve",status="401"}', values: '0x10'}
      - {series: 'seckill_gateway_http_connections_refused_total{instance="g2"}', values: '0x4 300x5'}
      - {series: 'seckill_gateway_http_responses_total{instance="g3",route="reserve",status="200"}', values: '0x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g3",route="reserve",status="400"}', values: '0x4 3x5'}
      - {series: 'seckill_gateway_http_responses_total{instance="g3",route="other",status="404"}', values: '0+100x10'}
      - {series: 'seckill_gateway_http_connections_refused_total{instance="g3"}', values: '0x10'}
    alert_rule_test:
      - {alertname: SeckillGatewayRejectsCalls, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillGatewayRejectsCalls
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 rejects most calls of the backend'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayRejectsCalls.md
          - exp_labels: {severity: warning, instance: g2}
            exp_annotations:
              summary: 'Gateway g2 rejects most calls of the backend'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayRejectsCalls.md
      - {alertname: SeckillGatewayRejectsCalls, eval_time: 9m, exp_alerts: []}
  - name: one gateway cannot reach the broker, and another is late with some messages of a rush
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_messages_total{instance="g1",outcome="stored"}', values: '0x10'}
      - {series: 'seckill_gateway_messages_total{instance="g1",outcome="failed"}', values: '0x4 200x5'}
      - {series: 'seckill_gateway_messages_total{instance="g2",outcome="stored"}', values: '0x4 9000x5'}
      - {series: 'seckill_gateway_messages_total{instance="g2",outcome="late"}', values: '0x4 1000x5'}
    alert_rule_test:
      - {alertname: SeckillGatewayNotSending, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillGatewayNotSending
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 leaves most order messages to the daemon'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayNotSending.md
      - {alertname: SeckillGatewayNotSending, eval_time: 9m, exp_alerts: []}
  - name: an outage beside a stale link, and one stuck app in another installation
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_http_busy_total{instance="g1",kind="not_read"}', values: '0+9000x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="lookup",status="200"}', values: '0+10000x10'}
      - {series: 'seckill_sale_not_found_total{instance="g1",reason="missing"}', values: '0x4 1x5'}
      - {series: 'seckill_gateway_http_busy_total{env="other",instance="g2",kind="not_read"}', values: '0+80x10'}
      - {series: 'seckill_gateway_http_responses_total{env="other",instance="g2",route="lookup",status="200"}', values: '0+80x10'}
    alert_rule_test:
      - {alertname: SeckillGatewayBusy, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillGatewayBusy
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 answers most buyers with SYSTEM_BUSY'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayBusy.md
  - name: an outage that is only a trickle at each gateway
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_http_busy_total{instance="g1",kind="unreachable"}', values: '0+100x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="reserve",status="200"}', values: '0+100x10'}
      - {series: 'seckill_gateway_http_busy_total{instance="g2",kind="unreachable"}', values: '0+100x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g2",route="reserve",status="200"}', values: '0+100x10'}
    alert_rule_test:
      - alertname: SeckillGatewayBusy
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 answers most buyers with SYSTEM_BUSY'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayBusy.md
          - exp_labels: {severity: critical, instance: g2}
            exp_annotations:
              summary: 'Gateway g2 answers most buyers with SYSTEM_BUSY'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayBusy.md
  - name: every handshake fails at one gateway, and a few at another
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_http_unhandled_total{instance="g1",reason="tls_handshake"}', values: '0x4 300x5'}
      - {series: 'seckill_gateway_http_connections_refused_total{instance="g1"}', values: '0x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g1",route="lookup",status="200"}', values: '0x10'}
      - {series: 'seckill_gateway_http_unhandled_total{instance="g2",reason="tls_handshake"}', values: '0+20x10'}
      - {series: 'seckill_gateway_http_responses_total{instance="g2",route="lookup",status="200"}', values: '0+600x10'}
    alert_rule_test:
      - {alertname: SeckillGatewayRejectsCalls, eval_time: 4m, exp_alerts: []}
      - alertname: SeckillGatewayRejectsCalls
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 rejects most calls of the backend'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayRejectsCalls.md
  - name: one gateway's PostgreSQL login fails, and Redis fails over
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_dependency_up{instance="g1",dependency="postgres"}', values: '0x10'}
      - {series: 'seckill_gateway_dependency_up{instance="g1",dependency="redis"}', values: '1x3 0 0 1x4'}
    alert_rule_test:
      - {alertname: SeckillGatewayDependencyDown, eval_time: 2m, exp_alerts: []}
      - alertname: SeckillGatewayDependencyDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: g1, dependency: postgres}
            exp_annotations:
              summary: 'Gateway g1 cannot use postgres'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayDependencyDown.md
  - name: a certificate with six days left is renewed, and another has eight
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_certificate_expiry_timestamp_seconds{instance="g1"}', values: '518400x5 7776000x4'}
      - {series: 'seckill_gateway_certificate_expiry_timestamp_seconds{instance="g2"}', values: '691200x10'}
    alert_rule_test:
      - {alertname: SeckillGatewayCertificateExpiring, eval_time: 7m, exp_alerts: []}
      - alertname: SeckillGatewayCertificateExpiring
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 has a certificate that has expired or expires within a week'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayCertificateExpiring.md
  - name: a wrong key, a wrong topic, a rolling update and a slow key change
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_config_info{env="key",instance="g1",key="a",all_keys="a",messages="m"}', values: '1x20'}
      - {series: 'seckill_gateway_config_info{env="key",instance="g2",key="b",all_keys="b",messages="m"}', values: '1x20'}
      - {series: 'seckill_gateway_config_info{env="topic",instance="g1",key="a",all_keys="a",messages="m"}', values: '1x20'}
      - {series: 'seckill_gateway_config_info{env="topic",instance="g2",key="a",all_keys="a",messages="n"}', values: '1x20'}
      - {series: 'seckill_gateway_config_info{env="update",instance="g1",key="a",all_keys="a",messages="m"}', values: '1x10 stale'}
      - {series: 'seckill_gateway_config_info{env="update",instance="g2",key="a",all_keys="a",messages="n"}', values: '1x20'}
      - {series: 'seckill_gateway_config_info{env="change",instance="g1",key="a",all_keys="a",messages="m"}', values: '1x20'}
      - {series: 'seckill_gateway_config_info{env="change",instance="g2",key="a",all_keys="c",messages="m"}', values: '1x20'}
    alert_rule_test:
      - {alertname: SeckillGatewaysDiffer, eval_time: 10m, exp_alerts: []}
      - alertname: SeckillGatewaysDiffer
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, env: key}
            exp_annotations:
              summary: 'Gateways have different keys or send different order messages'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewaysDiffer.md
          - exp_labels: {severity: warning, env: topic}
            exp_annotations:
              summary: 'Gateways have different keys or send different order messages'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewaysDiffer.md
  - name: a consumer is not ready, and then hands messages back once and for long
    interval: 1m
    input_series:
      - {series: 'seckill_consume_ready{instance="c1"}', values: '0 1 0x3 1x20'}
      - {series: 'seckill_consume_messages_total{instance="c1",outcome="retry"}', values: '0x4 50x9 60+10x10'}
      - {series: 'seckill_consume_messages_total{instance="c1",outcome="ordered"}', values: '0+100x25'}
    alert_rule_test:
      - {alertname: SeckillConsumerNotReady, eval_time: 3m, exp_alerts: []}
      - alertname: SeckillConsumerNotReady
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, instance: c1}
            exp_annotations:
              summary: 'Consumer c1 cannot place orders'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillConsumerNotReady.md
      - {alertname: SeckillConsumerRetries, eval_time: 8m, exp_alerts: []}
      - alertname: SeckillConsumerRetries
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'Consumers keep handing order messages back to RocketMQ'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillConsumerRetries.md
  - name: a refused reload is corrected
    interval: 1m
    input_series:
      - {series: 'seckill_gateway_reload_refused{instance="g1"}', values: '1x5 0x4'}
    alert_rule_test:
      - {alertname: SeckillGatewayReloadRefused, eval_time: 7m, exp_alerts: []}
      - alertname: SeckillGatewayReloadRefused
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: g1}
            exp_annotations:
              summary: 'Gateway g1 has refused its new settings'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayReloadRefused.md
  - name: ten seconds of overload in a small sale
    interval: 15s
    input_series:
      - {series: 'seckill_reserve_lua_duration_seconds_count{instance="g1"}', values: '0x20 200x40'}
      - {series: 'seckill_redis_timeout_total{instance="g1"}', values: '0x20 20x40'}
      - {series: 'seckill_redis_outcome_unknown_total{instance="g1"}', values: '0x20 20x40'}
      - {series: 'seckill_requests_shed_total{instance="g1",reason="queue_timeout"}', values: '0x20 20x40'}
    alert_rule_test:
      - alertname: SeckillGatewayTimeouts
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'Gateway calls to Redis are timing out'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayTimeouts.md
      - {alertname: SeckillGatewayTimeouts, eval_time: 9m, exp_alerts: []}
      - alertname: SeckillGatewayOutcomesUnknown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'Gateways cannot tell whether some buyers reserved a unit'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayOutcomesUnknown.md
      - {alertname: SeckillGatewayOutcomesUnknown, eval_time: 9m, exp_alerts: []}
      - alertname: SeckillGatewayShedding
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 'Gateways are returning SYSTEM_BUSY without calling Redis'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillGatewayShedding.md
      - {alertname: SeckillGatewayShedding, eval_time: 9m, exp_alerts: []}
  - name: a healthy rush, with one lost pipeline and many lookups
    interval: 15s
    input_series:
      - {series: 'seckill_reserve_lua_duration_seconds_count{instance="g1"}', values: '0x20 11000x40'}
      - {series: 'seckill_redis_timeout_total{instance="g1"}', values: '0x20 64x40'}
      - {series: 'seckill_redis_outcome_unknown_total{instance="g1"}', values: '0x20 64x40'}
      - {series: 'seckill_requests_shed_total{instance="g1",reason="queue_timeout"}', values: '0x61'}
      - {series: 'seckill_requests_shed_total{instance="g1",reason="lookup_limit"}', values: '0x20 9000x40'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="0.005"}', values: '0x61'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="0.02"}', values: '0x19 5000 11000x40'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="+Inf"}', values: '0x19 5000 11000x40'}
    alert_rule_test:
      - {alertname: SeckillReserveSlow, eval_time: 10m, exp_alerts: []}
      - {alertname: SeckillGatewayTimeouts, eval_time: 6m, exp_alerts: []}
      - {alertname: SeckillGatewayOutcomesUnknown, eval_time: 6m, exp_alerts: []}
      - {alertname: SeckillGatewayShedding, eval_time: 6m, exp_alerts: []}
  - name: SeckillSKUStopped
    interval: 1m
    input_series:
      - {series: 'seckill_sku_stopped{instance="gateway-1"}', values: '0x5 2x14'}
      - {series: 'seckill_sku_stopped{instance="gateway-2"}', values: '0 1 0x18'} # mended within its cool-down
    alert_rule_test:
      - alertname: SeckillSKUStopped
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gateway-1}
            exp_annotations:
              summary: 'Gateway gateway-1 has stopped selling 2 SKUs'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillSKUStopped.md
      - {alertname: SeckillSKUStopped, eval_time: 1m, exp_alerts: []}
  - name: SeckillBigKeys
    interval: 1m
    input_series:
      - {series: 'seckill_request_shard_max_fields{instance="a"}', values: '60000x20'}
    alert_rule_test:
      - alertname: SeckillBigKeys
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'A Redis key has grown large'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillBigKeys.md
  - name: SeckillRequestShardSkew
    interval: 1m
    input_series:
      - {series: 'seckill_request_shard_skew_ratio{instance="a"}', values: '12x20'}
    alert_rule_test:
      - alertname: SeckillRequestShardSkew
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'Request ids are unevenly distributed across the 256 shards'
              runbook_url: https://github.com/seckill/reconciler/blob/main/docs/runbooks/SeckillRequestShardSkew.md
  - name: healthy
    interval: 1m
    input_series:
      - {series: 'seckill_lease_held{instance="a"}', values: '1x60'}
      - {series: 'seckill_lease_held{instance="b"}', values: '0x60'}
      - {series: 'seckill_lease_losses_total{instance="a"}', values: '0x60'}
      - {series: 'seckill_job_last_success_timestamp_seconds{instance="a",worker="fencer"}', values: '0+60x60'}
      - {series: 'seckill_job_halted{instance="a",worker="compensator"}', values: '0x60'}
      - {series: 'seckill_dependency_up{dependency="redis",instance="a"}', values: '1x60'}
      - {series: 'seckill_dependency_up{dependency="rocketmq",instance="a"}', values: '1x60'}
      - {series: 'seckill_rocketmq_broker_up{broker="b1"}', values: '1x60'}
      - {series: 'seckill_rocketmq_group_known{instance="a"}', values: '1x60'}
      - {series: 'seckill_evidence_queries_total{source="rocketmq"}', values: '0+100x60'}
      - {series: 'seckill_evidence_failures_total{source="rocketmq",cause="clock_skew"}', values: '0+1x60'}
      - {series: 'seckill_send_pending_oldest_age_seconds', values: '3x60'}
      - {series: 'seckill_reservation_expired_oldest_age_seconds', values: '10x60'}
      - {series: 'seckill_acting{instance="a"}', values: '1x60'}
      - {series: 'seckill_decisions_total{instance="a",row="12",verb="resend"}', values: '0+1x60'}
      - {series: 'seckill_tasks_oldest_age_seconds{kind="dead_letter"}', values: '600x60'}
      - {series: 'seckill_bucket_transfer_oldest_age_seconds', values: '5x60'}
      - {series: 'seckill_stock_deviating_scopes', values: '0x60'}
      - {series: 'seckill_stock_invariant_deviation', values: '0x60'}
      - {series: 'seckill_stock_count_deviation', values: '0x60'}
      - {series: 'seckill_scopes{state="missing"}', values: '0x60'}
      - {series: 'seckill_scopes{state="unreadable"}', values: '0x60'}
      - {series: 'seckill_scopes{state="absent"}', values: '1x60'}
      - {series: 'seckill_reconcile_verdict{mode="quick",verdict="consistent"}', values: '1x60'}
      - {series: 'seckill_reconcile_verdict{mode="quick",verdict="drift"}', values: '0x60'}
      - {series: 'seckill_reconcile_verdict{mode="quick",verdict="incomplete"}', values: '0x60'}
      - {series: 'seckill_reconcile_scopes{mode="quick",verdict="drift"}', values: '0x60'}
      - {series: 'seckill_reconcile_overdue_seconds{mode="quick"}', values: '5x60'}
      - {series: 'seckill_reconcile_overdue_seconds{mode="deep"}', values: '3600x60'}
      - {series: 'seckill_reports_overdue_seconds{place="postgres"}', values: '86400x60'}
      - {series: 'seckill_bucket_soldout_uneven_seconds', values: '20x60'}
      - {series: 'seckill_redis_up{node="r1"}', values: '1x60'}
      - {series: 'seckill_cluster_state{node="r1"}', values: '1x60'}
      - {series: 'seckill_evicted_keys_total{node="r1"}', values: '0x60'}
      - {series: 'seckill_used_memory_bytes{node="r1"}', values: '50x60'}
      - {series: 'seckill_maxmemory_bytes{node="r1"}', values: '100x60'}
      - {series: 'seckill_connected_replicas{node="r1"}', values: '1x60'}
      - {series: 'seckill_redis_good_replicas{node="r1"}', values: '1x60'}
      - {series: 'seckill_replication_lag_seconds{node="r1"}', values: '1x60'}
      - {series: 'seckill_replication_lag_bytes{node="r1"}', values: '1000x60'}
      - {series: 'seckill_redis_aof_last_write_ok{node="r1"}', values: '1x60'}
      - {series: 'seckill_redis_clock_offset_seconds{node="r1"}', values: '-0.01x60'}
      - {series: 'seckill_redis_slowlog_entries_total{node="r1"}', values: '5x60'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="0.005"}', values: '0+100x60'}
      - {series: 'seckill_reserve_lua_duration_seconds_bucket{le="+Inf"}', values: '0+100x60'}
      - {series: 'seckill_big_key_max_bytes{key="req"}', values: '400000x60'}
      - {series: 'seckill_request_shard_max_fields', values: '4000x60'}
      - {series: 'seckill_request_shard_skew_ratio', values: '1.2x60'}
    alert_rule_test:
      - {alertname: SeckillReconcilerDown, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillNobodyWorks, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillLeaseLost, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillJobNotSucceeding, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillJobHalted, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReturnsHalted, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillDependencyDown, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillBrokerDown, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillConsumerGroupUnknown, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillEvidenceFailing, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillSendPendingOld, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReservationsOverdue, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillScopesUnreadable, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillLostMessages, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillTasksWaiting, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillTransferStuck, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillStockDeviation, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillCountDrift, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillScopeMissing, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReconcileDrift, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReconcileIncomplete, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReconcileStale, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReportsPilingUp, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillBucketsUneven, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisNodeDown, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisClusterDown, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisEvicts, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisMemoryHigh, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisMemoryFull, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisReplicasMissing, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisReplicationLag, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisAofFailing, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisClockSkew, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRedisSlowCommands, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillReserveSlow, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillSKUStopped, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillBigKeys, eval_time: 50m, exp_alerts: []}
      - {alertname: SeckillRequestShardSkew, eval_time: 50m, exp_alerts: []}
