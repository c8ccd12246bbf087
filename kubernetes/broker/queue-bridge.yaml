# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue-bridge
spec:
  replicas: 2
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  template:
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: queue-bridge }
      containers:
        - name: queue-bridge
          env:
            - { name: QUEUE_BACKEND_URL, valueFrom: { secretKeyRef: { name: outrigger-broker, key: QUEUE_BACKEND_URL } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          ports:
            - { name: replicas, containerPort: 7073 }
      volumes:
        - name: data
          emptyDir: {}
