# For Sloth: 99.9% of the requests to the shop do not fail.
version: prometheus/v1
service: shop
slos:
  - name: availability
    objective: 99.9
    sli:
      events:
        error_query: sum(rate(traces_spanmetrics_calls_total{service="shop",is_request="",status_code="STATUS_CODE_ERROR"}[{{.window}}]))
        total_query: sum(rate(traces_spanmetrics_calls_total{service="shop",is_request=""}[{{.window}}]))
    alerting:
      name: Burn
      page_alert: { labels: { severity: critical } }
      ticket_alert: { labels: { severity: warning } }
