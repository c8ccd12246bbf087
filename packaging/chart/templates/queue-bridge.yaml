{{- if .Values.queue.enabled }}
{{- $service := dict "root" . "name" "queue-bridge" "own" .Values.queue "port" "http" "claim" "queue-data" -}}
# One address for the messages of every service. The queue has one replica and one disk: its volume holds all messages, also those
# that it has taken from RabbitMQ. If the volume is lost, so are they.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue-bridge
  labels: {{ include "outrigger.labels" "queue-bridge" }}
spec:
  # Do not raise this. Replicas cannot share a queue.
  replicas: 1
  # Two processes cannot share one volume.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: queue-bridge }
  template:
    {{- include "outrigger.pod" $service | nindent 4 }}
      containers:
        - name: queue-bridge
          image: {{ include "outrigger.image" . }}
          args: [queue-bridge]
          {{- include "outrigger.env" $service | nindent 10 }}
          ports:
            - { name: http, containerPort: 7072 }
          {{- include "outrigger.container" $service | nindent 10 }}
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: queue-data }
        {{- include "outrigger.volumes" . | nindent 8 }}
---
{{ include "outrigger.claim" $service }}
---
apiVersion: v1
kind: Service
metadata:
  name: queue-bridge
  labels: {{ include "outrigger.labels" "queue-bridge" }}
spec:
  selector: { app.kubernetes.io/name: queue-bridge }
  ports:
    - { name: http, port: 7072, targetPort: http }
{{- end }}
