# What the examples of the documentation take for granted: telemetry, and a rule file.
outrigger demo --once --seed 7 --rate 1
mkdir rules
cat > rules/cart.yml <<'END'
groups:
  - name: cart
    rules:
      - alert: OrdersFail
        expr: sum(rate(traces_spanmetrics_calls_total{service="cart", status_code="STATUS_CODE_ERROR"}[5m])) > 0
END
