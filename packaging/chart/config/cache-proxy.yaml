# Callers send a token with the scope `cache`: as the password of Redis, or as a bearer token over HTTP. The keys are in this process;
# with `backend: { url: "redis://valkey:6379" }` they are in a Redis or Valkey.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/tokens.yaml
telemetry:
  otlp: { endpoint: "http://collector:4317", token_file: /run/secrets/token }
memory: { budget: 80% }
cache:
  memory: 40%
  resp: { listen: "0.0.0.0:6380" }
  http: { listen: "0.0.0.0:7071" }
