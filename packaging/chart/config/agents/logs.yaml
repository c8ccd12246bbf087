# Lines are sent unparsed. Outrigger reads their level, message, trace id and exception (docs/reference/senders.md).
receivers:
  file_log:
    include: [/var/log/pods/*/*/*.log]
    # Outrigger reports its own logs, and an agent's complaints about sending must not cause more sending.
    # A path is NAMESPACE_POD_UID/CONTAINER/RESTARTS.log, so other pods in these namespaces are read.
    exclude:
      - /var/log/pods/{{ .Release.Namespace }}_collector-*/collector/*.log
      - /var/log/pods/{{ .Release.Namespace }}_cache-proxy-*/cache-proxy/*.log
      - /var/log/pods/{{ .Release.Namespace }}_queue-bridge-*/queue-bridge/*.log
      {{- range list "logs" "events" "node" "cluster" }}
      - /var/log/pods/{{ $.Values.agents.namespace }}_opentelemetry-{{ . }}-*/agent/*.log
      {{- end }}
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
    {{- include "outrigger.agents.podAttributes" . | nindent 4 }}

exporters:
  otlp_http:
    {{- include "outrigger.agents.destination" . | nindent 4 }}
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
