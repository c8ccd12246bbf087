rule_files: [shop.yml]
evaluation_interval: 1m
group_eval_order: [records, alerts]
tests:
  - name: errors
    interval: 1m
    external_labels: { region: eu }
    input_series:
      - series: errors_total{job="cart", pod="a"}
        values: 0+120x5 600x5
      - series: up{job="cart"}
        values: 3x3 _ stale
    alert_rule_test:
      - { eval_time: 1m, alertname: Errors }
      - eval_time: 3m30s
        alertname: Errors
        exp_alerts:
          - exp_labels: { job: cart, severity: page }
            exp_annotations: { summary: "cart in eu: 2 of 3 up" }
      - { eval_time: 7m, alertname: Errors, exp_alerts: [] }
    promql_expr_test:
      - expr: job:errors:rate
        eval_time: 4m
        exp_samples: [{ labels: 'job:errors:rate{job="cart"}', value: 2 }]
      - { expr: up, eval_time: 5m }
      - expr: count(ALERTS{alertstate="pending"})
        eval_time: 2m
        exp_samples: [{ labels: "{}", value: 1 }]
