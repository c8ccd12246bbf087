# values.schema.json refuses unknown keys. Objects have fixed names, so install one release per namespace.

image:
  # Required: where you have pushed the image.
  repository: ""
  # The default is the chart's version. A digest (sha256:…) replaces the tag.
  tag: ""
  digest: ""
  # Names of secrets for the registry.
  pullSecrets: []

tokens:
  # A secret that you create from the files of `outrigger token init`. Its key `tokens.yaml` has the hashes. Its key `token` has
  # bridge.token, with which the cache-proxy and the queue-bridge report to the collector, and its key `agents-token` has agent.token.
  # All its keys are files in /run/secrets, so leave the other tokens out of it.
  existingSecret: outrigger-tokens

# Each service below also takes `env`, `podAnnotations`, `nodeSelector`, `tolerations` and `serviceAccountName`, as a pod does.
# Its `config` is merged into the file of the same service in the chart's folder config/. Before an upgrade, a Job runs
# `outrigger check` on the result.
collector:
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { memory: 4Gi }
  # Kubernetes refuses to change these later. `className` chooses a storage class other than the default.
  storage: { size: 100Gi }
  # Rules that parse, change, sample or drop logs and spans; see docs/ingestion-rules.md. Pods reload them without a restart.
  # This one drops the spans of probes. SDKs write user_agent.original, and Envoy writes user_agent.
  #   - { name: probes, signal: traces, query: 'user_agent.original:kube-probe* OR user_agent:kube-probe*', steps: [drop] }
  ingestionRules: []
  # Read-only dashboards, each as `outrigger dashboards export` prints it; see docs/dashboards.md. Pods reload them without a restart.
  #   - { name: Errors, panels: [{ title: Error logs, language: logs, kind: volume, query: level>=error }] }
  dashboards: []
  # For example, an SLO with burn-rate alerts (docs/slos.md): { collector: { slos: [{ service: checkout, objective: 99.9 }] } }
  config: {}

# Several collectors that store in your ClickHouse. Their volumes hold only the write-ahead log, so 20Gi are enough.
clickhouse:
  enabled: false
  collectors: 3
  # A secret that you create, with the keys `url`, `user` and `password`. All its keys are files in /run/clickhouse.
  existingSecret: outrigger-clickhouse

# An S3 bucket with a copy of the data of one collector.
bucket:
  enabled: false
  # A secret that you create, with BUCKET_URL and the variables of AWS.
  existingSecret: outrigger-bucket

cache:
  enabled: true
  # More than one needs a Redis or Valkey behind them: config.cache.backend.
  replicas: 1
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 1Gi }
  # The volume on which the embedded cache is saved at a stop, and keeps its durable keys. With a backend there is none.
  # With `size: null`, each new pod starts empty.
  storage: { size: 2Gi }
  config: {}

queue:
  enabled: true
  # A RabbitMQ or Kafka that holds the messages. Set one of the two, or neither for the embedded queue.
  backend:
    # amqp://…, amqps://… or kafka://…
    url: ""
    # For a URL with a password: a secret that you create, with the key QUEUE_BACKEND_URL.
    existingSecret: ""
  # Topics and subscriptions that each start creates and configures; see docs/queue.md. A change restarts the pods.
  #   orders:
  #     subscriptions: { billing: { max_attempts: 5 }, audit: {} }
  topics: {}
  # On a broker that other installations use too, set config.queue.backend.installation to a name of your own.
  # The default is 2 with a broker. Without one, or with config.queue.backend.spool, there is exactly one replica.
  replicas: null
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 1Gi }
  # The volume of the embedded queue or of a spool. It holds messages, so choose a storage class that survives the loss of a node.
  storage: { size: 20Gi }
  config: {}

# OpenTelemetry Collectors that send the cluster's logs, events and metrics.
agents:
  enabled: false
  # They mount folders of the node, so their namespace needs the Pod Security level `privileged`.
  namespace: outrigger-agents
  createNamespace: true
  image: { repository: otel/opentelemetry-collector-k8s, tag: "0.164.0", pullSecrets: [] }
  # A secret in their namespace, with the key `token`. Without it, Helm copies the key `agents-token` of tokens.existingSecret.
  # Tools that only render the chart, such as Argo CD, cannot copy it.
  existingSecret: ""
  # How often metrics are read.
  interval: 20s
  # Set this if the cluster's authority signs the kubelets' certificates. By default, a kubelet signs its own.
  verifyKubelets: false
  # Each agent also takes `env`, `podAnnotations`, `nodeSelector` and `tolerations`. Its `config` is merged into the file of the
  # same name in the chart's folder config/agents.
  # On each node: the output of all containers.
  logs:
    enabled: true
    resources:
      requests: { cpu: 100m, memory: 128Mi }
      limits: { memory: 512Mi }
  # On each node: its CPU, memory and disks, and what its pods and volumes use.
  node:
    enabled: true
    resources:
      requests: { cpu: 20m, memory: 64Mi }
      limits: { memory: 256Mi }
  # One pod: the state of nodes, workloads and pods. It keeps them in memory, so a large cluster needs a higher limit.
  cluster:
    enabled: true
    resources:
      requests: { cpu: 50m, memory: 256Mi }
      limits: { memory: 1Gi }
  # One pod: the cluster's events.
  events:
    enabled: true
    resources:
      requests: { cpu: 10m, memory: 128Mi }
      limits: { memory: 512Mi }
    # With `size: null` it needs no volume, but a new pod repeats the events of the last hour.
    storage: { size: 1Gi }

# The collectors find and scrape Prometheus endpoints. Several collectors divide the targets.
scrape:
  enabled: false
  interval: 30s
  # Pods with the annotation prometheus.io/scrape: "true".
  annotatedPods: true
  # These two are scraped if you have installed them. They are found by the label app.kubernetes.io/name.
  kubeStateMetrics: true
  nodeExporter: true
  # What containers (cAdvisor) and volumes use.
  kubelets: true
  verifyKubelets: false
  # Your own entries for Prometheus' `scrape_configs`. Pods reload them without a restart.
  jobs: []
  # A ClusterRole for the account `collector`, or for collector.serviceAccountName.
  createRole: true

# Syslog at the Service `syslog`.
syslog:
  enabled: false
  protocols: [tcp, udp]
  # Required: the networks that may send, such as 10.0.0.0/8. Syslog has no tokens.
  allow: []
  service: { type: ClusterIP, port: 514, annotations: {} }

networkPolicy:
  enabled: true
