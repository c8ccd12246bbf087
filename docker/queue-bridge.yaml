# Configuration of the queue-bridge in docker-compose.yml. A container listens beyond its own loopback, so callers must present a
# token with the scope `queue`.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/hashes/tokens.yaml
telemetry:
  otlp: { endpoint: "http://collector:4317", token_file: /run/secrets/token, metrics_interval: 15s }
queue:
  http: { listen: "0.0.0.0:7072" }
  # What services publish to the queue `orders` of RabbitMQ is in the topic `orders`, and what is published to the topic `mails` goes
  # to its queue `mails`. All other topics are here only.
  rabbitmq:
    url: "amqp://guest:guest@rabbitmq:5672/%2f"
    consume: [{ queue: orders, topic: orders }]
    publish: [{ topic: mails, routing_key: mails }]
