# The rules of tests/alerts.test.ts.
groups:
  - name: shop
    rules:
      - alert: PaymentErrors
        expr: error_share > 0.05
        annotations:
          summary: '{{ humanizePercentage $value }} of the requests of {{ $labels.service }} fail'
          runbook_url: https://wiki.example/runbooks/card-payments
      - alert: OrdersFail
        search: level:error | stats count() as n by service | where n > 10
        annotations:
          { summary: '{{ $value }} errors in {{ $labels.service }}', runbook_url: 'javascript:window.hostile=1' }
      - alert: OrdersWaiting
        expr: orders_waiting > 100
        for: 1h
        annotations: { summary: more than 100 orders wait in the queue }
      - alert: StockDisk
        expr: disk_free_share < 0.15
        annotations: { summary: less than 15 % of the disk of stock-db-1 is free }
      - { alert: ShardDown, expr: shard_up == 0 }
      - { alert: Misspelled, expr: 'sum(' }
