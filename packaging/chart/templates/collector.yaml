{{- $service := dict "root" . "name" "collector" "own" .Values.collector "port" "web" }}
{{- $_ := set $service "comment" "Outrigger takes half of the memory limit for requests, recent records and searches." }}
{{- $bucket := .Values.bucket }}
{{- $clickhouse := .Values.clickhouse }}
{{- if and $bucket.enabled $clickhouse.enabled }}{{ fail "enable only one of bucket and clickhouse" }}{{ end -}}
# Telemetry in, searches out. One process owns the data; if one machine is not enough, several can share a ClickHouse.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: collector
  labels: {{ include "outrigger.labels" "collector" }}
spec:
  serviceName: collector
  replicas: {{ ternary $clickhouse.collectors 1 $clickhouse.enabled }}
  selector:
    matchLabels: { app.kubernetes.io/name: collector }
  template:
    {{- include "outrigger.pod" $service | nindent 4 }}
      {{- if $clickhouse.enabled }}
      {{- include "outrigger.spread" "collector" | nindent 6 }}
      {{- end }}
      containers:
        - name: collector
          image: {{ include "outrigger.image" . }}
          {{- if $bucket.enabled }}
          args: [collector, --bucket, $(BUCKET_URL)]
          {{- else }}
          args: [collector]
          {{- end }}
          {{- include "outrigger.env" $service | nindent 10 }}
          ports:
            - { name: otlp-grpc, containerPort: 4317 }
            - { name: otlp-http, containerPort: 4318 }
            - { name: web, containerPort: 7070 }
            {{- if .Values.syslog.enabled }}
            {{- range .Values.syslog.protocols }}
            - { name: syslog-{{ . }}, containerPort: 5514, protocol: {{ upper . }} }
            {{- end }}
            {{- end }}
          {{- include "outrigger.container" $service | nindent 10 }}
      volumes:
        {{- include "outrigger.volumes" . | nindent 8 }}
        {{- if $clickhouse.enabled }}
        - name: clickhouse
          secret: { secretName: {{ $clickhouse.existingSecret }} }
        {{- end }}
        {{- if .Values.collector.dashboards }}
        - name: dashboards
          configMap: { name: outrigger-dashboards }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "outrigger.storage" .Values.collector.storage | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: collector
  labels: {{ include "outrigger.labels" "collector" }}
spec:
  selector: { app.kubernetes.io/name: collector }
  {{- if $clickhouse.enabled }}
  # A session of the web UI is known to one collector only. A sender's retry also returns to the collector that can recognise it at once.
  sessionAffinity: ClientIP
  {{- end }}
  ports:
    # gRPC connections are long-lived: with more than one collector a client would stay with its first.
    - { name: otlp-grpc, port: 4317, targetPort: otlp-grpc, appProtocol: grpc }
    - { name: otlp-http, port: 4318, targetPort: otlp-http }
    - { name: web, port: 7070, targetPort: web }
