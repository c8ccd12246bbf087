{{- with .Values.collector.dashboards }}
{{- /* The second ConfigMap is for the check before an upgrade, when the first still has the old dashboards. */}}
{{- range $isCheck := list false true }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ ternary "check-dashboards" "outrigger-dashboards" $isCheck }}
  labels: {{ include "outrigger.labels" (ternary "check-collector" "collector" $isCheck) }}
  {{- if $isCheck }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  {{- end }}
data:
  {{- range $index, $dashboard := $.Values.collector.dashboards }}
  dashboard-{{ add1 $index }}.yaml: |
    {{- toYaml $dashboard | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
