# Alerts about Outrigger itself. README.md says where to load them.
groups:
  - name: outrigger
    rules:
      - alert: OutriggerForwardingRefused
        expr: outrigger_forward_kept_requests > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.destination }} refused forwarded requests ({{ $value }} held); see /api/v1/forward" }
      - alert: OutriggerForwardingStuck
        expr: outrigger_forward_waiting_requests > 0 unless ignoring (outcome) rate(outrigger_forwarded_requests_total{outcome="sent"}[5m]) > 0
        for: 10m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.destination }} is not accepting {{ $labels.signal }}; see /api/v1/forward" }
      - alert: OutriggerForwardingGaveUp
        expr: increase(outrigger_forwarded_requests_total{outcome=~"skipped|expired"}[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "requests for {{ $labels.destination }} were dropped: {{ $labels.outcome }}" }
      - alert: OutriggerIngestionRulesInvalid
        expr: outrigger_ingestion_rules_load_failures == 1
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} still uses its old ingestion rules; run `outrigger ingestion rules`" }
      - alert: OutriggerIngestionRuleFails
        expr: rate(outrigger_rule_failed_records_total[15m]) / rate(outrigger_rule_matched_records_total[15m]) > 0.5
        for: 15m
        labels: { severity: ticket }
        annotations: { summary: "ingestion rule {{ $labels.rule }} cannot parse most of its records; run `outrigger ingestion rules`" }
      - alert: OutriggerAlertsUndelivered
        expr: outrigger_kept_alerts + outrigger_waiting_alerts > 0
        for: 10m
        labels: { severity: page }
        annotations: { summary: "receiver {{ $labels.receiver }} is not accepting alerts; see /api/v1/alerts/receivers" }
      - alert: OutriggerAlertsGivenUp
        expr: increase(outrigger_notified_alerts_total{outcome=~"dropped|expired"}[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "alerts for receiver {{ $labels.receiver }} were dropped: {{ $labels.outcome }}" }
      - alert: OutriggerDeadLetters
        expr: max by (job, tenant, topic, subscription) (outrigger_queue_dead_letters) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.topic }} / {{ $labels.subscription }} has dead letters ({{ $value }})" }
      - alert: OutriggerDeadLettersExpired
        expr: increase(outrigger_queue_expired_dead_letters_total[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "dead letters in {{ $labels.topic }} / {{ $labels.subscription }} expired: {{ $labels.reason }}" }
      - alert: OutriggerQueueBackendDown
        expr: outrigger_queue_backend_connected == 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "queue-bridge {{ $labels.instance }} cannot reach its broker; check its log" }
      - alert: OutriggerQueueMessagesLost
        expr: time() - outrigger_queue_last_loss_timestamp_seconds < 3600
        labels: { severity: page }
        annotations: { summary: "the broker removed unprocessed messages of {{ $labels.source }}: {{ $labels.reason }}" }
      - alert: OutriggerQueueMessagesUnexplained
        expr: time() - outrigger_queue_last_unexplained_timestamp_seconds < 3600
        labels: { severity: ticket }
        annotations: { summary: "messages of {{ $labels.source }} cannot be accounted for: {{ $labels.reason }}; run `outrigger doctor`" }
      - alert: OutriggerQueueMessagesUnrouted
        expr: max by (job, tenant, topic) (outrigger_queue_unrouted_messages) > 0
        for: 15m
        labels: { severity: ticket }
        annotations: { summary: "messages of {{ $labels.topic }} match no binding ({{ $value }}); check their routing keys" }
      - alert: OutriggerSpooledMessagesRefused
        expr: outrigger_queue_spool_refused_messages > 0
        labels: { severity: ticket }
        annotations: { summary: "the broker refused messages in the spool of {{ $labels.instance }} ({{ $value }} held); check its log" }
      - alert: OutriggerEventLoopStalls
        expr: increase(outrigger_event_loop_stall_seconds_sum[5m]) > 3
        labels: { severity: ticket }
        annotations: { summary: "event loop {{ $labels.loop }} stalled for over 3s in 5 minutes; run `outrigger doctor`" }
      - alert: OutriggerPublishingStuck
        expr: outrigger_publish_lag_seconds > 60
        for: 2m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot publish to the bucket; its newest data is on one disk only" }
      - alert: OutriggerClickHouseWriterStuck
        expr: outrigger_clickhouse_lag_seconds > 60
        for: 2m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot write to ClickHouse; senders are refused once its write-ahead log is full" }
      - alert: OutriggerPartsUnpublished
        expr: outrigger_unpublished_bytes{kind="parts"} > 0 and deriv(outrigger_unpublished_bytes{kind="parts"}[10m]) >= 0
        for: 30m
        labels: { severity: ticket }
        annotations: { summary: "the upload backlog of {{ $labels.instance }} is not shrinking; check its log" }
      - alert: OutriggerCollectorMissing
        expr: outrigger_missing_collectors > 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} lacks the newest data of a collector; see /api/v1/collectors" }
      - alert: OutriggerBucketRequestsFail
        expr: rate(outrigger_bucket_failures_total[5m]) / rate(outrigger_bucket_requests_total[5m]) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "over 10% of bucket requests from {{ $labels.instance }} are failing: {{ $labels.operation }}" }
