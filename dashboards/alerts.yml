# Alerts about Outrigger itself. README.md says where to load them.
groups:
  - name: outrigger
    rules:
      - alert: OutriggerForwardingRefused
        expr: outrigger_forward_kept_requests > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.destination }} refused {{ $value }} requests; /api/v1/forward says why" }
      - alert: OutriggerForwardingStuck
        expr: outrigger_forward_waiting_requests > 0 unless ignoring (outcome) rate(outrigger_forwarded_requests_total{outcome="sent"}[5m]) > 0
        for: 10m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.destination }} accepts no {{ $labels.signal }}; /api/v1/forward says why" }
      - alert: OutriggerForwardingGaveUp
        expr: increase(outrigger_forwarded_requests_total{outcome=~"skipped|expired"}[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "requests for {{ $labels.destination }} were dropped: {{ $labels.outcome }}" }
      - alert: OutriggerAlertsUndelivered
        expr: outrigger_kept_alerts + outrigger_waiting_alerts > 0
        for: 10m
        labels: { severity: page }
        annotations: { summary: "receiver {{ $labels.receiver }} does not accept alerts; see /api/v1/alerts/receivers" }
      - alert: OutriggerAlertsGivenUp
        expr: increase(outrigger_notified_alerts_total{outcome=~"dropped|expired"}[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "alerts for receiver {{ $labels.receiver }} were dropped: {{ $labels.outcome }}" }
      - alert: OutriggerDeadLetters
        expr: outrigger_queue_dead_letters > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.topic }} / {{ $labels.subscription }} has {{ $value }} dead letters" }
      - alert: OutriggerDeadLettersExpired
        expr: increase(outrigger_queue_expired_dead_letters_total[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "dead letters of {{ $labels.topic }} / {{ $labels.subscription }} expired: {{ $labels.reason }}" }
      - alert: OutriggerMessagesParked
        expr: outrigger_queue_broker_parked_messages > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $value }} messages of {{ $labels.route }} are parked at RabbitMQ" }
      - alert: OutriggerParkedMessagesExpired
        expr: increase(outrigger_queue_broker_expired_messages_total[15m]) > 0
        labels: { severity: page }
        annotations: { summary: "parked messages of {{ $labels.route }} are gone" }
      - alert: OutriggerBrokerRouteDown
        expr: outrigger_queue_broker_connected == 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.route }} moves nothing; `outrigger queue routes` says why" }
      - alert: OutriggerEventLoopStalls
        expr: increase(outrigger_event_loop_stall_seconds_sum[5m]) > 3
        labels: { severity: ticket }
        annotations: { summary: "the event loop {{ $labels.loop }} stalled for over 3 s in 5 minutes; run `outrigger doctor`" }
      - alert: OutriggerPublishingStuck
        expr: outrigger_publish_lag_seconds > 60
        for: 2m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} does not reach the bucket; its newest data is on one disk only" }
      - alert: OutriggerPartsUnpublished
        expr: outrigger_unpublished_bytes{kind="parts"} > 0 and deriv(outrigger_unpublished_bytes{kind="parts"}[10m]) >= 0
        for: 30m
        labels: { severity: ticket }
        annotations: { summary: "the parts of {{ $labels.instance }} that wait for the bucket do not get fewer; its log says why" }
      - alert: OutriggerCollectorMissing
        expr: outrigger_other_collectors{state=~"silent|behind"} > 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} sees a collector that is {{ $labels.state }}; /api/v1/collectors names it" }
      - alert: OutriggerCollectorIncomplete
        expr: outrigger_other_collectors{state="incomplete"} > 0
        for: 1h
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} lacks some data of a collector; /api/v1/collectors says why" }
      - alert: OutriggerBucketRequestsFail
        expr: rate(outrigger_bucket_failures_total[5m]) / rate(outrigger_bucket_requests_total[5m]) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "over a tenth of the requests of {{ $labels.instance }} to the bucket fail: {{ $labels.operation }}" }
