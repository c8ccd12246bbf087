{{- $agents := .Values.agents }}
{{- if $agents.enabled }}
{{- if $agents.createNamespace }}
{{- if eq $agents.namespace .Release.Namespace }}{{ fail "to run the agents in the release's namespace, set agents.createNamespace=false" }}{{ end }}
---
# Agents mount folders of the node, which only the privileged policy allows. They therefore have their own namespace.
apiVersion: v1
kind: Namespace
metadata:
  name: {{ $agents.namespace }}
  labels:
    pod-security.kubernetes.io/enforce: privileged
    istio-injection: disabled
{{- end }}
{{- if not $agents.existingSecret }}
{{- $tokens := (lookup "v1" "Secret" .Release.Namespace .Values.tokens.existingSecret).data | default dict }}
{{- if and $tokens (not (get $tokens "agents-token")) }}
{{- fail (printf "the agents need a token of their own: add the key agents-token to the secret %s, or set agents.existingSecret" .Values.tokens.existingSecret) }}
{{- end }}
{{- with get $tokens "agents-token" }}
---
# A pod can read only the secrets of its own namespace, so the token is copied. A header must not end in a line break.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "outrigger.agents.secret" $ }}
  namespace: {{ $agents.namespace }}
  labels: { app.kubernetes.io/part-of: outrigger }
data:
  token: {{ b64dec . | trim | b64enc }}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: opentelemetry
  namespace: {{ $agents.namespace }}
  labels: { app.kubernetes.io/part-of: outrigger }
data:
  {{- range $role, $own := pick $agents "logs" "events" "node" "cluster" }}
  {{- if $own.enabled }}
  {{ $role }}.yaml: |
    {{- include "outrigger.config" (dict "root" $ "name" (printf "agents/%s" $role) "own" $own) | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end }}
