groups:
  - name: shop
    rules:
      - alert: TooWarm
        expr: temperature_celsius > 30
        labels: { severity: page }
