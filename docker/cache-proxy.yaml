# Configuration of the cache-proxy in docker-compose.yml. A container listens beyond its own loopback, so callers must present a
# token with the scope `cache`: as the password of Redis, or as a bearer token over HTTP. Valkey has the keys; without `backend`
# an engine in the cache-proxy has them.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/hashes/tokens.yaml
telemetry:
  otlp: { endpoint: "http://collector:4317", token_file: /run/secrets/token, metrics_interval: 15s }
cache:
  memory: 50%
  backend: { url: "redis://valkey:6379" }
  resp: { listen: "0.0.0.0:6380" }
  http: { listen: "0.0.0.0:7071" }
