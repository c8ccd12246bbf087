{{- if .Values.queue.enabled }}
{{- $service := dict "root" . "name" "queue-bridge" "own" .Values.queue "port" "http" "claim" "queue-data" }}
{{- $hasBroker := include "outrigger.hasBroker" . }}
{{- $isStateless := include "outrigger.isQueueStateless" . }}
{{- $replicas := include "outrigger.queueReplicas" . | int }}
{{- if gt (len (compact (list .Values.queue.backend.url .Values.queue.backend.existingSecret (dig "config" "queue" "backend" "url" "" .Values.queue)))) 1 }}
{{- fail "set only one of queue.backend.url, queue.backend.existingSecret and queue.config.queue.backend.url" }}
{{- end }}
{{- if and (gt $replicas 1) (not $hasBroker) }}
{{- fail "queue.replicas above 1 needs a broker, or each replica would have messages of its own; set queue.backend.url or queue.backend.existingSecret" }}
{{- end }}
{{- if and (gt $replicas 1) (not $isStateless) }}
{{- fail "queue.replicas above 1 cannot be used with queue.config.queue.backend.spool, because replicas cannot share its volume" }}
{{- end -}}
# One address for the messages of every service. The embedded queue has one replica and one disk: if the volume is lost, so are the
# messages. In front of a RabbitMQ or Kafka, the queue-bridge needs no volume and can have several replicas.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue-bridge
  labels: {{ include "outrigger.labels" "queue-bridge" }}
spec:
  {{- if $isStateless }}
  replicas: {{ $replicas }}
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  {{- else }}
  # Do not raise this. Two processes cannot share one volume.
  replicas: 1
  strategy: { type: Recreate }
  {{- end }}
  selector:
    matchLabels: { app.kubernetes.io/name: queue-bridge }
  template:
    {{- include "outrigger.pod" $service | nindent 4 }}
      {{- if $isStateless }}
      {{- include "outrigger.spread" "queue-bridge" | nindent 6 }}
      {{- end }}
      containers:
        - name: queue-bridge
          image: {{ include "outrigger.image" . }}
          args: [queue-bridge]
          {{- include "outrigger.env" $service | nindent 10 }}
          ports:
            - { name: http, containerPort: 7072 }
            {{- if $hasBroker }}
            - { name: replicas, containerPort: 7073 }
            {{- end }}
          {{- include "outrigger.container" $service | nindent 10 }}
      volumes:
        - name: data
          {{- if $isStateless }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim: { claimName: queue-data }
          {{- end }}
        {{- include "outrigger.volumes" . | nindent 8 }}
{{- if not $isStateless }}
---
{{ include "outrigger.claim" $service }}
{{- end }}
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
