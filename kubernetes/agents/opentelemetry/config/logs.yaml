# Generated from packaging/chart by `cargo xtask release manifests`. To change it in this repository, edit the chart.
# Lines are sent unparsed. Outrigger reads their level, message, trace id and exception (docs/reference/senders.md).
receivers:
  file_log:
    include: [/var/log/pods/*/*/*.log]
    # Outrigger reports its own logs, and an agent's complaints about sending must not cause more sending.
    # A path is NAMESPACE_POD_UID/CONTAINER/RESTARTS.log, so other pods in these namespaces are read.
    exclude:
      - /var/log/pods/outrigger_collector-*/collector/*.log
      - /var/log/pods/outrigger_cache-proxy-*/cache-proxy/*.log
      - /var/log/pods/outrigger_queue-bridge-*/queue-bridge/*.log
      - /var/log/pods/outrigger-agents_opentelemetry-logs-*/agent/*.log
      - /var/log/pods/outrigger-agents_opentelemetry-events-*/agent/*.log
      - /var/log/pods/outrigger-agents_opentelemetry-node-*/agent/*.log
      - /var/log/pods/outrigger-agents_opentelemetry-cluster-*/agent/*.log
    include_file_path: true
    # Only for files without a checkpoint. `end` would miss the first lines of pods that start while the agent is down.
    start_at: beginning
    storage: file_storage
    retry_on_failure: { enabled: true, max_elapsed_time: 0 }
    operators:
      # Reads the formats of containerd, CRI-O and Docker, and joins the lines that the runtime split.
      - type: container
        max_log_size: 768KiB
      # Joins a stack trace of Java, Python, Node.js, .NET, Go or Rust to the line before it.
      - type: recombine
        combine_field: body
        source_identifier: attributes["log.file.path"]
        is_first_entry: >-
          not (body matches `^(\s|$|Caused by: |Error has been observed at |Original Stack Trace:|### |Traceback \(|During handling of |The above exception |goroutine \d+ |created by |[\w./*()-]+\.\w+\(.*\)$|[\w.$]*(Error|Exception|Interrupt)(: |$)|([a-z_]\w*\.)+[A-Z]\w*: |stack backtrace:|note: run with |Node\.js v)`)
        force_flush_period: 1s
        max_log_size: 128KiB
      # The resource says the same.
      - type: remove
        field: attributes["log.file.path"]
processors:
  memory_limiter: { check_interval: 1s, limit_percentage: 80, spike_limit_percentage: 20 }
  k8s_attributes:
    filter: { node_from_env_var: NODE_NAME }
    wait_for_metadata: true
    wait_for_metadata_timeout: 60s
    pod_association:
      - sources: [{ from: resource_attribute, name: k8s.pod.uid }]
    extract:
      metadata:
        - k8s.node.name
        - k8s.deployment.name
        - k8s.statefulset.name
        - k8s.daemonset.name
        - k8s.cronjob.name
        - k8s.job.name
      labels:
        # The first of these three that a pod has names its service, as in Istio.
        - { from: pod, key: service.istio.io/canonical-name, tag_name: k8s.pod.label.service.istio.io/canonical-name }
        - { from: pod, key: app.kubernetes.io/name, tag_name: k8s.pod.label.app.kubernetes.io/name }
        - { from: pod, key: app, tag_name: k8s.pod.label.app }
        - { from: pod, key: app.kubernetes.io/version, tag_name: service.version }
      # The annotation resource.opentelemetry.io/service.name sets service.name.
      otel_annotations: true
exporters:
  otlp_http:
    endpoint: http://collector.outrigger:4318
    headers: { authorization: "Bearer ${env:OUTRIGGER_TOKEN}" }
    # While Outrigger is unreachable the queue fills, and then reading pauses. Nothing is dropped.
    retry_on_failure: { max_elapsed_time: 0 }
    sending_queue:
      storage: file_storage
      block_on_overflow: true
      sizer: bytes
      queue_size: 134217728
      batch: { sizer: bytes, min_size: 262144, max_size: 4194304, flush_timeout: 1s }
extensions:
  file_storage: { directory: /var/lib/agent }
  health_check: { endpoint: "${env:POD_IP}:13133" }
service:
  extensions: [file_storage, health_check]
  pipelines:
    logs: { receivers: [file_log], processors: [memory_limiter, k8s_attributes], exporters: [otlp_http] }
