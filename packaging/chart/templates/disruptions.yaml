{{- $hasReplicas := and .Values.queue.enabled (gt (include "outrigger.queueReplicas" . | int) 1) }}
{{- range $name, $isWanted := dict "collector" .Values.clickhouse.enabled "queue-bridge" $hasReplicas }}
{{- if $isWanted }}
---
# Draining nodes stops one {{ $name }} at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ include "outrigger.labels" $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
{{- end }}
{{- end }}
