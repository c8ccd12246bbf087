groups:
  - name: alerts
    rules:
      - alert: Errors
        expr: job:errors:rate > 1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: >-
            {{ $labels.job }} in {{ $externalLabels.region }}: {{ $value }} of {{ query "sum(up)" | first | value }} up
  - name: records
    rules:
      - record: job:errors:rate
        expr: sum by (job) (irate(errors_total[2m]))
