# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Changes to ../collector.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: collector
spec:
  replicas: 3
  template:
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: collector }
      containers:
        - name: collector
          env:
            - { name: CLICKHOUSE_URL, valueFrom: { secretKeyRef: { name: outrigger-clickhouse, key: url } } }
            - { name: CLICKHOUSE_USER, valueFrom: { secretKeyRef: { name: outrigger-clickhouse, key: user } } }
          volumeMounts:
            - { name: clickhouse, mountPath: /run/clickhouse, readOnly: true }
      volumes:
        - name: clickhouse
          secret: { secretName: outrigger-clickhouse }
---
apiVersion: v1
kind: Service
metadata:
  name: collector
spec:
  # A session of the web UI is known to one collector only. A sender's retry also returns to the collector that can recognise it at once.
  sessionAffinity: ClientIP
