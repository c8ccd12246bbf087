# Configuration of the queue-bridge in docker-compose.yml. A container listens beyond its own loopback, so callers must present a
# token with the scope `queue`.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/hashes/tokens.yaml
telemetry:
  otlp: { endpoint: "http://collector:4317", token_file: /run/secrets/token, metrics_interval: 15s }
queue:
  http: { listen: "0.0.0.0:7072" }
  # The broker has the messages. Without `backend`, the queue-bridge has them, and needs a volume.
  backend: { url: "${env:QUEUE_BACKEND_URL:-amqp://guest:guest@rabbitmq:5672/%2f}" }
