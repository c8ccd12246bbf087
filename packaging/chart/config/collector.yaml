# Configuration inside the container. A container listens beyond its own loopback, so callers must present a token.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/tokens.yaml
collector:
  otlp:
    grpc: { listen: "0.0.0.0:4317" }
    http: { listen: "0.0.0.0:4318" }
  http: { listen: "0.0.0.0:7070" }
  {{- if .Values.clickhouse.enabled }}
  clickhouse: { url: "${env:CLICKHOUSE_URL}", user: "${env:CLICKHOUSE_USER}", password_file: /run/clickhouse/password }
  {{- end }}
  {{- if .Values.collector.ingestionRules }}
  ingestion_rules: /etc/outrigger/ingestion-rules.yaml
  {{- end }}
  {{- if .Values.collector.dashboards }}
  dashboards: { folder: /etc/outrigger-dashboards }
  {{- end }}
  {{- if .Values.scrape.enabled }}
  scrape:
    files: [/etc/outrigger/scrape.yaml]
    {{- if .Values.clickhouse.enabled }}
    # Each collector takes its share by the number in its pod's name.
    shards: {{ .Values.clickhouse.collectors }}
    {{- end }}
  {{- end }}
  {{- if .Values.syslog.enabled }}
  syslog:
    {{- range .Values.syslog.protocols }}
    - { protocol: {{ . }}, listen: "0.0.0.0:5514", allow: {{ toJson $.Values.syslog.allow }} }
    {{- end }}
  {{- end }}
  {{- if or .Values.cache.enabled .Values.queue.enabled }}
  # What the pages Caches and Queues show.
  bridges:
    {{- if .Values.cache.enabled }}
    caches: [{ name: cache-proxy, url: "http://cache-proxy:7071" }]
    {{- end }}
    {{- if .Values.queue.enabled }}
    queues: [{ name: queue-bridge, url: "http://queue-bridge:7072" }]
    {{- end }}
  {{- end }}
  # People sign in with their company account; see docs/operations/sign-in.md. For the pages Caches and Queues, each
  # bridge above then needs a `token_file`. Mount the files as secrets.
  # sign_in:
  #   oidc:
  #     issuer: https://login.example/realms/fleet
  #     client_id: outrigger
  #     client_secret_file: /run/secrets/oidc
  #     public_url: https://outrigger.example
  #     roles: [{ groups: [on-call], scopes: [query, edit, alerts, cache, queue] }]
  # Credentials are masked by default. Presets mask more; see docs/operations/masking.md.
  # mask:
  #   presets: [tokens, passwords, card_numbers, korean_resident_numbers]
