# Callers send a token with the scope `queue`. The messages are in this process, unless `backend` names a RabbitMQ or Kafka.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/tokens.yaml
telemetry:
  otlp: { endpoint: "http://collector:4317", token_file: /run/secrets/token }
queue:
  http: { listen: "0.0.0.0:7072" }
  {{- if .Values.queue.topics }}
  topics_file: /etc/outrigger/topics.yaml
  {{- end }}
  {{- if include "outrigger.hasBroker" . }}
  backend:
    url: "${env:QUEUE_BACKEND_URL}"
    # The replicas find each other through the broker, and call each other here.
    replicas: { listen: "0.0.0.0:7073", advertise: "${env:POD_IP}" }
  {{- end }}
