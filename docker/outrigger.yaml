# The configuration in the image, for `docker run`. A container listens beyond its own loopback, so callers must present a token.
# The first start makes one and prints it, unless OUTRIGGER_SECURITY_TOKEN_FILE names a token file of yours.
data_dir: /var/lib/outrigger/data
security:
  token_file: ${env:OUTRIGGER_SECURITY_TOKEN_FILE:-/var/lib/outrigger/tokens.yaml}
  create_token_file: true
collector:
  otlp:
    grpc: { listen: "0.0.0.0:4317" }
    http: { listen: "0.0.0.0:4318" }
  http: { listen: "0.0.0.0:7070" }
cache:
  resp: { listen: "0.0.0.0:6380" }
  http: { listen: "0.0.0.0:7071" }
queue:
  http: { listen: "0.0.0.0:7072" }
