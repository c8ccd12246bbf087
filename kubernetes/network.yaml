# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Who may reach what: telemetry, cache and queue from every pod of the cluster, the collector's page and API from this namespace and
# from those that are labelled for it. Every caller also needs a token.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: collector
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: collector }
  policyTypes: [Ingress]
  ingress:
    - from: [{ namespaceSelector: {} }]
      ports: [{ port: otlp-grpc, protocol: TCP }, { port: otlp-http, protocol: TCP }]
    - from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels: { outrigger.io/may-ask: "true" }
      ports: [{ port: web, protocol: TCP }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: bridges
spec:
  podSelector:
    matchExpressions:
      - { key: app.kubernetes.io/name, operator: In, values: [cache-proxy, queue-bridge] }
  policyTypes: [Ingress]
  ingress:
    - from: [{ namespaceSelector: {} }]
