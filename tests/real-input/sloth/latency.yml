# For Sloth: 99.9% of the requests to the shop take at most 250 ms.
version: prometheus/v1
service: shop
slos:
  - name: latency
    objective: 99.9
    sli:
      events:
        error_query: sum(rate(request_seconds_count[{{.window}}])) - sum(rate(request_seconds_bucket{le="0.25"}[{{.window}}]))
        total_query: sum(rate(request_seconds_count[{{.window}}]))
    alerting:
      name: Burn
      page_alert: { labels: { severity: critical } }
      ticket_alert: { labels: { severity: warning } }
