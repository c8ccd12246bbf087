# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Changes to ../collector.yaml. The name of a pod is the name of its collector in the bucket.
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
          args: [collector, --bucket, $(BUCKET_URL)]
          env:
            - { name: BUCKET_URL, valueFrom: { secretKeyRef: { name: outrigger-bucket, key: BUCKET_URL } } }
          # The variables of AWS: key, region and endpoint.
          envFrom:
            - secretRef: { name: outrigger-bucket }
---
apiVersion: v1
kind: Service
metadata:
  name: collector
spec:
  # A session of the web UI is known to one collector only. A sender's retry also returns to the collector that can recognise it at once.
  sessionAffinity: ClientIP
