# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# One address for the cache of every service. With the embedded cache run one replica, which saves its keys on its volume when it stops.
# In front of a Redis or Valkey (`cache.backend` in config/cache-proxy.yaml), replace the volume with an emptyDir, and run as many as you like.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache-proxy
  labels: { app.kubernetes.io/name: cache-proxy, app.kubernetes.io/part-of: outrigger }
spec:
  replicas: 1
  # Two processes cannot share one volume.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: cache-proxy }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cache-proxy, app.kubernetes.io/part-of: outrigger }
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
        - name: cache-proxy
          image: outrigger:0.1.0
          args: [cache-proxy]
          env:
            - { name: OUTRIGGER_CONFIG, value: /etc/outrigger/cache-proxy.yaml }
          ports:
            - { name: redis, containerPort: 6380 }
            - { name: http, containerPort: 7071 }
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
          persistentVolumeClaim: { claimName: cache-data }
        - name: config
          configMap: { name: outrigger-config }
        - name: tokens
          secret: { secretName: outrigger-tokens }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: cache-data
  labels: { app.kubernetes.io/name: cache-proxy, app.kubernetes.io/part-of: outrigger }
  # `helm uninstall` keeps the data.
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 2Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: cache-proxy
  labels: { app.kubernetes.io/name: cache-proxy, app.kubernetes.io/part-of: outrigger }
spec:
  selector: { app.kubernetes.io/name: cache-proxy }
  ports:
    - { name: redis, port: 6380, targetPort: redis }
    - { name: http, port: 7071, targetPort: http }
