# A provisioned dashboard; see docs/dashboards.md. Each file in this folder is one dashboard, and edits take effect within seconds.
name: Overview
since: 1h
panels:
  - title: Requests
    language: promql
    kind: chart
    query: sum by (service) (rate(traces_spanmetrics_calls_total{is_request!="false"}[5m]))
    unit: per_second
  - title: Latency (p95)
    language: promql
    kind: chart
    query: histogram_quantile(0.95, sum by (service) (rate(traces_spanmetrics_latency{is_request!="false"}[5m])))
    unit: seconds
  - title: Log volume
    language: logs
    kind: volume
  - title: Error patterns
    language: logs
    kind: patterns
    query: level>=error
  - title: Failed traces
    language: spans
    kind: traces
    query: status:error
    width: 12
