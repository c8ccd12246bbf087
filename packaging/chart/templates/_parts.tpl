{{/* What the three services share. `root` is the chart, `name` the service, and `own` its values. */}}

{{- define "outrigger.labels" -}}
{ app.kubernetes.io/name: {{ . }}, app.kubernetes.io/part-of: outrigger }
{{- end }}

{{- define "outrigger.image" -}}
{{ required "set image.repository to where you have pushed the image" .Values.image.repository }}
{{- if .Values.image.digest }}@{{ .Values.image.digest }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* Not empty if a broker holds the queue's messages. */}}
{{- define "outrigger.hasBroker" -}}
{{- $queue := .Values.queue }}
{{- if and $queue.enabled (or $queue.backend.url $queue.backend.existingSecret (dig "config" "queue" "backend" "url" "" $queue)) }}true{{ end }}
{{- end }}

{{/* Not empty for a collector that stores in ClickHouse. */}}
{{- define "outrigger.isOnClickHouse" -}}
{{- if and .root.Values.clickhouse.enabled (eq .name "collector") }}true{{ end }}
{{- end }}

{{/* Not empty for a collector that scrapes. */}}
{{- define "outrigger.isScraping" -}}
{{- if and .root.Values.scrape.enabled (eq .name "collector") }}true{{ end }}
{{- end }}

{{/* The number of queue-bridges. */}}
{{- define "outrigger.queueReplicas" -}}
{{ .Values.queue.replicas | default (include "outrigger.isQueueStateless" . | empty | ternary 1 2) }}
{{- end }}

{{/* Not empty if the queue-bridge needs no volume. */}}
{{- define "outrigger.isQueueStateless" -}}
{{- if not (dig "config" "queue" "backend" "spool" false .Values.queue) }}{{ include "outrigger.hasBroker" . }}{{ end }}
{{- end }}

{{/* The files of a service, as entries of a ConfigMap. Only the configuration and the topics are in the checksum, since the others are reloaded. */}}
{{- define "outrigger.files" -}}
{{ .name }}.yaml: |
  {{- include "outrigger.config" . | nindent 2 }}
{{- with .own.ingestionRules }}
ingestion-rules.yaml: |
  {{- dict "rules" . | toYaml | nindent 2 }}
{{- end }}
{{- with .own.topics }}
topics.yaml: |
  {{- dict "topics" . | toYaml | nindent 2 }}
{{- end }}
{{- if include "outrigger.isScraping" . }}
scrape.yaml: |
  {{- tpl (.root.Files.Get "config/scrape.yaml") .root | trim | nindent 2 }}
{{- end }}
{{- end }}

{{/* The configuration file. It keeps its comments unless something is merged into it. */}}
{{- define "outrigger.config" -}}
{{- $text := tpl (.root.Files.Get (printf "config/%s.yaml" .name)) .root }}
{{- if .own.config }}{{ mergeOverwrite (fromYaml $text) (deepCopy .own.config) | toYaml }}{{ else }}{{ trim $text }}{{ end }}
{{- end }}

{{/* A pod's template, up to its containers. The checksum restarts the pod when its configuration changes. */}}
{{- define "outrigger.pod" -}}
{{- $topics := .own.topics | empty | ternary "" (toJson .own.topics) -}}
metadata:
  labels: {{ include "outrigger.labels" .name }}
  annotations: {{ merge (dict "checksum/config" (print (include "outrigger.config" .) $topics | sha256sum)) (.own.podAnnotations | default dict) | toJson }}
spec:
  # The drain on SIGTERM takes seconds, and saving the embedded cache a few more for each GiB.
  terminationGracePeriodSeconds: 60
  {{- if and (include "outrigger.isScraping" .) (not .own.serviceAccountName) }}
  serviceAccountName: collector
  {{- end }}
  {{- include "outrigger.placement" . | nindent 2 }}
{{- end }}

{{/* Puts the pods of a service on different nodes, if possible. */}}
{{- define "outrigger.spread" -}}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ . }} }
{{- end }}

{{/* Where a pod runs, and as whom. */}}
{{- define "outrigger.placement" -}}
automountServiceAccountToken: {{ include "outrigger.isScraping" . | default "false" }}
{{- range $key, $value := pick .own "serviceAccountName" "nodeSelector" "tolerations" }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  fsGroup: 10001
  # Otherwise each new pod makes the data files readable and writable by the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* A container's variables. Its configuration is named here, so that commands run by `kubectl exec` find it too. */}}
{{- define "outrigger.env" -}}
{{- $bucket := .root.Values.bucket }}
{{- $isInBucket := and $bucket.enabled (eq .name "collector") -}}
env:
  {{- if $isInBucket }}
  - { name: BUCKET_URL, valueFrom: { secretKeyRef: { name: {{ $bucket.existingSecret }}, key: BUCKET_URL } } }
  {{- end }}
  {{- if include "outrigger.isOnClickHouse" . }}
  {{- $secret := .root.Values.clickhouse.existingSecret }}
  - { name: CLICKHOUSE_URL, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: url } } }
  - { name: CLICKHOUSE_USER, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: user } } }
  {{- end }}
  {{- if and (eq .name "queue-bridge") (include "outrigger.hasBroker" .root) }}
  {{- if .own.backend.existingSecret }}
  - { name: QUEUE_BACKEND_URL, valueFrom: { secretKeyRef: { name: {{ .own.backend.existingSecret }}, key: QUEUE_BACKEND_URL } } }
  {{- else if .own.backend.url }}
  - { name: QUEUE_BACKEND_URL, value: {{ toJson .own.backend.url }} }
  {{- end }}
  - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  {{- end }}
  - { name: OUTRIGGER_CONFIG, value: /etc/outrigger/{{ .name }}.yaml }
  {{- range .own.env }}
  - {{ toJson . }}
  {{- end }}
{{- if $isInBucket }}
# The variables of AWS: key, region and endpoint.
envFrom:
  - secretRef: { name: {{ $bucket.existingSecret }} }
{{- end }}
{{- end }}

{{/* The end of a container: probes on the port named `port`, resources and mounts. */}}
{{- define "outrigger.container" -}}
# It answers only once its data is open, which can mean a restore from a bucket. This allows an hour.
startupProbe:
  httpGet: { path: /healthz, port: {{ .port }} }
  periodSeconds: 2
  failureThreshold: 1800
readinessProbe:
  httpGet: { path: /readyz, port: {{ .port }} }
  periodSeconds: 5
livenessProbe:
  httpGet: { path: /healthz, port: {{ .port }} }
  periodSeconds: 10
  failureThreshold: 6
# The ports stay open until the Service has stopped sending to this pod.
lifecycle:
  preStop: { sleep: { seconds: 5 } }
{{- with .comment }}
# {{ . }}
{{- end }}
resources:
  {{- toYaml .own.resources | nindent 2 }}
{{ include "outrigger.confinement" . }}
{{- end }}

{{/* What a container may do, and its mounts. */}}
{{- define "outrigger.confinement" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
volumeMounts:
  {{- if include "outrigger.isOnClickHouse" . }}
  - { name: clickhouse, mountPath: /run/clickhouse, readOnly: true }
  {{- end }}
  - { name: data, mountPath: /var/lib/outrigger }
  - { name: config, mountPath: /etc/outrigger, readOnly: true }
  {{- if .own.dashboards }}
  - { name: dashboards, mountPath: /etc/outrigger-dashboards, readOnly: true }
  {{- end }}
  - { name: tokens, mountPath: /run/secrets, readOnly: true }
{{- end }}

{{- define "outrigger.volumes" -}}
- name: config
  configMap: { name: outrigger-config }
- name: tokens
  secret: { secretName: {{ .Values.tokens.existingSecret }} }
{{- end }}

{{/* The spec of a claim for the values of `storage`. */}}
{{- define "outrigger.storage" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}

{{/* The claim of a Deployment, named `claim`. */}}
{{- define "outrigger.claim" -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .claim }}
  labels: {{ include "outrigger.labels" .name }}
  # `helm uninstall` keeps the data.
  annotations: { helm.sh/resource-policy: keep }
spec:
  {{- include "outrigger.storage" .own.storage | nindent 2 }}
{{- end }}
