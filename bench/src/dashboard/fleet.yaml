name: Fleet
since: 1h
panels:
  - { title: Log volume, language: logs, kind: volume }
  - { title: Errors, language: logs, kind: records, query: level>=error }
  - { title: Patterns, language: logs, kind: patterns }
  - { title: Records by service, language: logs, kind: chart, query: "* | stats count() by service, 1m" }
  - { title: Span volume, language: spans, kind: volume }
  - { title: Durations, language: spans, kind: heatmap, query: kind=server }
  - { title: Failed traces, language: spans, kind: traces, query: "status:error" }
  - { title: Latency, language: spans, kind: table, query: "kind=server | stats count(), p95(duration) by service" }
  - { title: Requests, language: promql, kind: chart, query: "sum by (job) (rate(requests_total[5m]))" }
  - { title: Busiest pods, language: promql, kind: chart, query: "topk(5, rate(requests_total[5m]))" }
  - { title: Memory, language: promql, kind: chart, query: "max by (job) (memory_bytes)" }
  - { title: Memory by job, language: promql, kind: table, query: "sum by (job) (memory_bytes)" }
