# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Configuration inside the container. A container listens beyond its own loopback, so callers must present a token.
data_dir: /var/lib/outrigger/data
security:
  token_file: /run/secrets/tokens.yaml
collector:
  otlp:
    grpc: { listen: "0.0.0.0:4317" }
    http: { listen: "0.0.0.0:4318" }
  http: { listen: "0.0.0.0:7070" }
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
  #     client_secret_file: /run/secrets/oidc
  #     public_url: https://outrigger.example
  #     roles: [{ groups: [on-call], scopes: [query, edit, alerts, cache, queue] }]
  # Credentials are masked by default. Presets mask more; see docs/operations/masking.md.
  # mask:
  #   presets: [tokens, passwords, card_numbers, korean_resident_numbers]
