# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Draining nodes stops one collector at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: collector
  labels: { app.kubernetes.io/name: collector, app.kubernetes.io/part-of: outrigger }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: collector }
