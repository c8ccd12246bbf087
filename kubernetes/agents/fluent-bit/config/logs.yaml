# Lines are sent unparsed, with the map `kubernetes` as an attribute. Outrigger reads both (docs/reference/senders.md).
service:
  flush: 1
  http_server: on
  http_port: 2020
  storage.path: /var/lib/agent/chunks

pipeline:
  inputs:
    - name: tail
      tag: kube.*
      path: /var/log/containers/*.log
      # Outrigger reports its own logs, and an agent's complaints about sending must not cause more sending.
      exclude_path: /var/log/containers/collector-*_outrigger_collector-*.log,/var/log/containers/cache-proxy-*_outrigger_cache-proxy-*.log,/var/log/containers/queue-bridge-*_outrigger_queue-bridge-*.log,/var/log/containers/*_outrigger-agents_agent-*.log
      # Reads the formats of Docker, containerd and CRI-O, and joins the lines that the runtime split.
      multiline.parser: docker, cri
      read_from_head: on
      refresh_interval: 5
      buffer_max_size: 768k
      skip_long_lines: on
      db: /var/lib/agent/tail.db
      storage.type: filesystem

  filters:
    # Joins the lines of a stack trace. This filter has to be the first.
    - name: multiline
      match: kube.*
      multiline.key_content: log
      multiline.parser: java, python, go
      emitter_storage.type: filesystem
    - name: kubernetes
      match: kube.*
      buffer_size: 1M
      merge_log: off
      # They name the service, as in Istio: service.istio.io/canonical-name, else app.kubernetes.io/name, else app.
      labels: on
      # They would be stored with every record. Turn them on if pods are named by resource.opentelemetry.io/service.name.
      annotations: off

  outputs:
    - name: opentelemetry
      match: kube.*
      host: collector.outrigger
      port: 4318
      logs_uri: /v1/logs
      header: Authorization Bearer ${OUTRIGGER_TOKEN}
      compress: gzip
      logs_body_key: $log
      logs_body_key_attributes: true
      retry_limit: no_limits
      # Beyond this, while Outrigger is unreachable, the oldest lines are dropped.
      storage.total_limit_size: 1G
