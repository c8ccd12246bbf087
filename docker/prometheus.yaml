# For your own Prometheus, if it should have the metrics of docker-compose.yml too; Outrigger keeps them itself. The token needs the
# scopes `query` and `admin`.
global:
  scrape_interval: 15s
scrape_configs:
  # What services and gateways sent by OTLP, and rates, errors and durations made from spans. The labels `job` and
  # `instance` are theirs, so they have to be honoured.
  - job_name: fleet
    metrics_path: /metrics/fleet
    honor_labels: true
    # For precise percentiles, from Prometheus 3.8 on:
    # scrape_native_histograms: true
    authorization: { credentials_file: /run/secrets/token }
    static_configs:
      - targets: ["collector:7070"]
  # The metrics of Outrigger's own processes.
  - job_name: collector
    authorization: { credentials_file: /run/secrets/token }
    static_configs:
      - targets: ["collector:7070"]
  - job_name: cache-proxy
    authorization: { credentials_file: /run/secrets/token }
    static_configs:
      - targets: ["cache-proxy:7071"]
  - job_name: queue-bridge
    authorization: { credentials_file: /run/secrets/token }
    static_configs:
      - targets: ["queue-bridge:7072"]
