# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Telemetry in, searches out. One process owns the data; if one machine is not enough, several can share a ClickHouse.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: collector
  labels: { app.kubernetes.io/name: collector, app.kubernetes.io/part-of: outrigger }
spec:
  serviceName: collector
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: collector }
  template:
    metadata:
      labels: { app.kubernetes.io/name: collector, app.kubernetes.io/part-of: outrigger }
    spec:
      # The drain on SIGTERM takes seconds, and saving the embedded cache a few more for each GiB.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        # Otherwise each new pod makes the data files readable and writable by the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: collector
          image: outrigger:0.1.0
          args: [collector]
          env:
            - { name: OUTRIGGER_CONFIG, value: /etc/outrigger/collector.yaml }
          ports:
            - { name: otlp-grpc, containerPort: 4317 }
            - { name: otlp-http, containerPort: 4318 }
            - { name: web, containerPort: 7070 }
          # It answers only once its data is open, which can mean a restore from a bucket. This allows an hour.
          startupProbe:
            httpGet: { path: /healthz, port: web }
            periodSeconds: 2
            failureThreshold: 1800
          readinessProbe:
            httpGet: { path: /readyz, port: web }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: web }
            periodSeconds: 10
            failureThreshold: 6
          # The ports stay open until the Service has stopped sending to this pod.
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          # Outrigger takes half of the memory limit for requests, recent records and searches.
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: "1"
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/outrigger }
            - { name: config, mountPath: /etc/outrigger, readOnly: true }
            - { name: tokens, mountPath: /run/secrets, readOnly: true }
      volumes:
        - name: config
          configMap: { name: outrigger-config }
        - name: tokens
          secret: { secretName: outrigger-tokens }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: collector
  labels: { app.kubernetes.io/name: collector, app.kubernetes.io/part-of: outrigger }
spec:
  selector: { app.kubernetes.io/name: collector }
  ports:
    # gRPC connections are long-lived: with more than one collector a client would stay with its first.
    - { name: otlp-grpc, port: 4317, targetPort: otlp-grpc, appProtocol: grpc }
    - { name: otlp-http, port: 4318, targetPort: otlp-http }
    - { name: web, port: 7070, targetPort: web }
