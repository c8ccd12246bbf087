security: { token_file: tokens.yaml }
telemetry: { self_logs: false, self_traces: false }
cache: { durable_tenants: [shop] }
# Little memory, so that a few messages cause a checkpoint.
queue: { memory: 16MiB }
collector:
  wal: { segment_size: 1MiB }
  logs:
    retention_rules: [{ tenants: [central], retention: 1d }]
  mask:
    presets: [passwords]
  # To the same process, as a tenant whose retention refuses an old record.
  forward:
    - { name: central, endpoint: "http://127.0.0.1:4318", signals: [logs], tenants: [lab], token_file: edge.token }
  rules: { files: [rules.yml], tenant: shop, interval: 1s }
