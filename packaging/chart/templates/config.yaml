apiVersion: v1
kind: ConfigMap
metadata:
  name: outrigger-config
  labels: { app.kubernetes.io/part-of: outrigger }
data:
  {{- range $name, $own := dict "collector" .Values.collector "cache-proxy" .Values.cache "queue-bridge" .Values.queue }}
  {{- if or $own.enabled (eq $name "collector") }}
  {{- include "outrigger.files" (dict "root" $ "name" $name "own" $own) | nindent 2 }}
  {{- end }}
  {{- end }}
