# Configuration of the collector in docker-compose.yml. A container listens beyond its own loopback, so callers must present a token.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/hashes/tokens.yaml
collector:
  otlp:
    grpc: { listen: "0.0.0.0:4317" }
    http: { listen: "0.0.0.0:4318" }
  http: { listen: "0.0.0.0:7070" }
  # The labels that dashboards made for OpenTelemetry filter by.
  metrics: { resource_labels: [service.name, service.namespace, deployment.environment.name] }
  ingestion_rules: /etc/outrigger/ingestion-rules.yaml
  dashboards: { folder: /etc/outrigger/dashboards }
  scrape: { files: ["/etc/outrigger/${env:SCRAPE_FILE:-scrape.yaml}"] }
  # To receive syslog, also publish this port in docker-compose.yml.
  # syslog: [{ protocol: tcp, listen: "0.0.0.0:5514", allow: [172.16.0.0/12] }]
  # Without a URL, the embedded store is used; see docs/operations/clickhouse.md.
  clickhouse: { url: "${env:CLICKHOUSE_URL:-}" }
  # What the pages Caches and Queues show.
  bridges:
    caches: [{ name: cache-proxy, url: "http://cache-proxy:7071" }]
    queues: [{ name: queue-bridge, url: "http://queue-bridge:7072" }]
  # People sign in with their company account; see docs/operations/sign-in.md. For the pages Caches and Queues, each
  # bridge above then needs a `token_file`. Mount the files as secrets.
  # sign_in:
  #   oidc:
  #     issuer: https://login.example/realms/fleet
  #     client_id: outrigger
  #     client_secret_file: PATH_OF_THE_SECRET
  #     public_url: https://outrigger.example
  #     roles: [{ groups: [on-call], scopes: [query, edit, alerts, cache, queue] }]
