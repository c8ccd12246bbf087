# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: bridges
spec:
  ingress:
    - from: [{ namespaceSelector: {} }]
      ports: [{ port: redis, protocol: TCP }, { port: http, protocol: TCP }]
    # Only the queue-bridge's replicas may call each other.
    - from: [{ podSelector: { matchLabels: { app.kubernetes.io/name: queue-bridge } } }]
      ports: [{ port: replicas, protocol: TCP }]
