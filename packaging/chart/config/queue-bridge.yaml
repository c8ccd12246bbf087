# Callers send a token with the scope `queue`. The messages are in this process; docs/reference/queue.md says how topics are connected to a
# RabbitMQ.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/tokens.yaml
telemetry:
  otlp: { endpoint: "http://collector:4317", token_file: /run/secrets/token }
queue:
  http: { listen: "0.0.0.0:7072" }
