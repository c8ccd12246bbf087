{{- if .Values.cache.enabled }}
{{- $own := .Values.cache }}
{{- $service := dict "root" . "name" "cache-proxy" "own" $own "port" "http" "claim" "cache-data" }}
{{- $cache := dig "config" "cache" dict $own }}
{{- if and (gt (int $own.replicas) 1) (or (not $cache.backend) $own.storage.size) }}
{{- fail "cache.replicas above 1 needs cache.config.cache.backend and no cache.storage, or each replica would have keys of its own" }}
{{- end }}
{{- if and $cache.durable_databases (not $own.storage.size) }}
{{- fail "cache.config.cache.durable_databases needs a volume; set cache.storage.size" }}
{{- end -}}
# One address for the cache of every service. With the embedded cache run one replica; in front of a Redis or Valkey
# (`cache.backend` in config/cache-proxy.yaml) as many as you like.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache-proxy
  labels: {{ include "outrigger.labels" "cache-proxy" }}
spec:
  replicas: {{ $own.replicas }}
  {{- if $own.storage.size }}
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
        {{- if $own.storage.size }}
        - name: data
          persistentVolumeClaim: { claimName: cache-data }
        {{- else }}
        # Durable keys (`cache.durable_databases`) need a PersistentVolumeClaim here, and the strategy Recreate.
        - name: data
          emptyDir: {}
        {{- end }}
        {{- include "outrigger.volumes" . | nindent 8 }}
{{- if $own.storage.size }}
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
