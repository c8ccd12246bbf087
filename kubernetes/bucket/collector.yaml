# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Changes to ../collector.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: collector
spec:
  template:
    spec:
      containers:
        - name: collector
          args: [collector, --bucket, $(BUCKET_URL)]
          env:
            - { name: BUCKET_URL, valueFrom: { secretKeyRef: { name: outrigger-bucket, key: BUCKET_URL } } }
          # The variables of AWS: key, region and endpoint.
          envFrom:
            - secretRef: { name: outrigger-bucket }
