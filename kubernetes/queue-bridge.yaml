# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# One address for the messages of every service. The embedded queue has one replica and one disk: if the volume is lost, so are the
# messages. In front of a RabbitMQ or Kafka, the queue-bridge needs no volume and can have several replicas.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue-bridge
  labels: { app.kubernetes.io/name: queue-bridge, app.kubernetes.io/part-of: outrigger }
spec:
  # Do not raise this. Two processes cannot share one volume.
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: queue-bridge }
  template:
    metadata:
      labels: { app.kubernetes.io/name: queue-bridge, app.kubernetes.io/part-of: outrigger }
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
        - name: queue-bridge
          image: outrigger:0.1.0
          args: [queue-bridge]
          env:
            - { name: OUTRIGGER_CONFIG, value: /etc/outrigger/queue-bridge.yaml }
          ports:
            - { name: http, containerPort: 7072 }
          # It answers only once its data is open, which can mean a restore from a bucket. This allows an hour.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 1800
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            failureThreshold: 6
          # The ports stay open until the Service has stopped sending to this pod.
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/outrigger }
            - { name: config, mountPath: /etc/outrigger, readOnly: true }
            - { name: tokens, mountPath: /run/secrets, readOnly: true }
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: queue-data }
        - name: config
          configMap: { name: outrigger-config }
        - name: tokens
          secret: { secretName: outrigger-tokens }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: queue-data
  labels: { app.kubernetes.io/name: queue-bridge, app.kubernetes.io/part-of: outrigger }
  # `helm uninstall` keeps the data.
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: queue-bridge
  labels: { app.kubernetes.io/name: queue-bridge, app.kubernetes.io/part-of: outrigger }
spec:
  selector: { app.kubernetes.io/name: queue-bridge }
  ports:
    - { name: http, port: 7072, targetPort: http }
