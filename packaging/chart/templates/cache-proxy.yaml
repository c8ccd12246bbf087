{{- if .Values.cache.enabled }}
{{- $own := .Values.cache }}
{{- $service := dict "root" . "name" "cache-proxy" "own" $own "port" "http" "claim" "cache-data" }}
{{- $cache := dig "config" "cache" dict $own }}
{{- $hasBackend := dig "backend" "url" "" $cache }}
{{- $hasVolume := and $own.storage.size (not $hasBackend) }}
{{- if and (gt (int $own.replicas) 1) (not $hasBackend) }}
{{- fail "cache.replicas above 1 needs cache.config.cache.backend, or each replica would have keys of its own" }}
{{- end }}
{{- $isDurable := or $cache.durable_databases $cache.durable_tenants }}
{{- range $cache.namespaces }}{{ $isDurable = or $isDurable .durable }}{{ end }}
{{- if and $isDurable (not $own.storage.size) }}
{{- fail "durable cache keys need a volume; set cache.storage.size" }}
{{- end -}}
# One address for the cache of every service. With the embedded cache run one replica, which saves its keys on its volume when it stops.
# In front of a Redis or Valkey (`cache.backend` in config/cache-proxy.yaml), replace the volume with an emptyDir, and run as many as you like.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache-proxy
  labels: {{ include "outrigger.labels" "cache-proxy" }}
spec:
  replicas: {{ $own.replicas }}
  {{- if $hasVolume }}
  # Two processes cannot share one volume.
  strategy: { type: Recreate }
  {{- else }}
  # The default, written out: a server-side apply can replace it with Recreate only if it has set these fields itself.
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 25%, maxUnavailable: 25% } }
  {{- end }}
  selector:
    matchLabels: { app.kubernetes.io/name: cache-proxy }
  template:
    {{- include "outrigger.pod" $service | nindent 4 }}
      containers:
        - name: cache-proxy
          image: {{ include "outrigger.image" . }}
          args: [cache-proxy]
          {{- include "outrigger.env" $service | nindent 10 }}
          ports:
            - { name: redis, containerPort: 6380 }
            - { name: http, containerPort: 7071 }
          {{- include "outrigger.container" $service | nindent 10 }}
      volumes:
        {{- if $hasVolume }}
        - name: data
          persistentVolumeClaim: { claimName: cache-data }
        {{- else }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- include "outrigger.volumes" . | nindent 8 }}
{{- if $hasVolume }}
---
{{ include "outrigger.claim" $service }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: cache-proxy
  labels: {{ include "outrigger.labels" "cache-proxy" }}
spec:
  selector: { app.kubernetes.io/name: cache-proxy }
  ports:
    - { name: redis, port: 6380, targetPort: redis }
    - { name: http, port: 7071, targetPort: http }
{{- end }}
