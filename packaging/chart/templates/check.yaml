{{- range $name, $own := dict "collector" .Values.collector "cache-proxy" .Values.cache "queue-bridge" .Values.queue }}
{{- if or $own.enabled (eq $name "collector") }}
{{- $service := dict "root" $ "name" $name "own" $own }}
{{- $check := printf "check-%s" $name }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $check }}
  labels: {{ include "outrigger.labels" $check }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  {{- include "outrigger.files" $service | nindent 2 }}
---
# The new image checks the new configuration. If that fails, the upgrade stops before any pod is replaced.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $check }}
  labels: {{ include "outrigger.labels" $check }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      # A mesh's sidecar would keep the Job from ending.
      labels: { app.kubernetes.io/name: {{ $check }}, sidecar.istio.io/inject: "false" }
      annotations: { linkerd.io/inject: disabled }
    spec:
      restartPolicy: Never
      {{- include "outrigger.placement" $service | nindent 6 }}
      containers:
        - name: check
          image: {{ include "outrigger.image" $ }}
          args: [check]
          {{- include "outrigger.env" $service | nindent 10 }}
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { cpu: "1", memory: 256Mi }
          {{- include "outrigger.confinement" $service | nindent 10 }}
      volumes:
        - name: data
          emptyDir: {}
        - name: config
          configMap: { name: {{ $check }} }
        - name: tokens
          secret: { secretName: {{ $.Values.tokens.existingSecret }} }
        {{- if include "outrigger.isOnClickHouse" $service }}
        - name: clickhouse
          secret: { secretName: {{ $.Values.clickhouse.existingSecret }} }
        {{- end }}
        {{- if $own.dashboards }}
        - name: dashboards
          configMap: { name: check-dashboards }
        {{- end }}
{{- end }}
{{- end }}
