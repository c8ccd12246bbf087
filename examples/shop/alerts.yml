# Names the service at which requests begin to fail: it fails, and none of its callees do. Its callers fail too, and are not named.
# That a caller's own calls fail is known from its own spans, which come together with its answers. The spans of its callees may arrive
# many seconds later, so the graph of services alone would name callers for a while; it serves gateways without spans for their calls.
groups:
  - name: shop
    interval: 5s
    rules:
      - alert: ServiceFails
        expr: |
          (sum by (service) (rate(traces_spanmetrics_calls_total{span_kind="SPAN_KIND_SERVER",status_code="STATUS_CODE_ERROR"}[1m])) > 0)
          unless on (service)
          (sum by (service) (rate(traces_spanmetrics_calls_total{span_kind="SPAN_KIND_CLIENT",status_code="STATUS_CODE_ERROR"}[1m])) > 0)
          unless on (service)
          label_replace(sum by (client) (rate(traces_service_graph_request_failed_total[1m])) > 0, "service", "$1", "client", "(.*)")
        # Long enough for the graph to learn that the gateway's callee fails, also on a busy machine.
        for: 20s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.service }} is failing {{ printf "%.2f" $value }} req/s, and none of its dependencies is failing'
      # Envoy ejects a server that failed too often in a row: the circuit breaker of a sidecar is open.
      - alert: BreakerOpen
        expr: sum by (job, envoy_cluster_name) (max_over_time(envoy_cluster_outlier_detection_ejections_active[1m])) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.job }} has stopped calling {{ $labels.envoy_cluster_name }}"
