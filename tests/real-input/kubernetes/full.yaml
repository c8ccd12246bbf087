# Values for the Helm chart that leave few of its defaults.
image: { repository: registry.example/outrigger, tag: 1.2.3, pullSecrets: [registry] }
tokens: { existingSecret: our-tokens }
clickhouse: { enabled: true, collectors: 5, existingSecret: our-clickhouse }
collector:
  resources: { limits: { memory: 16Gi } }
  storage: { size: 1Ti, className: fast }
  ingestionRules:
    - { name: probes, signal: traces, query: "user_agent.original:kube-probe*", steps: [drop] }
    - name: batch
      query: service=batch
      steps:
        - parse: 'regex /^(?<time>\S+ \S+) (?<level>\d) (?<message>.*)/'
        - level: { map: { 1: error, 3: info } }
        - keep: 10%
  dashboards:
    - { name: Errors, panels: [{ title: Error logs, language: logs, kind: volume, query: level>=error, width: 12 }] }
  config: { collector: { mask: { presets: [tokens, passwords] } } }
  env: [{ name: AWS_REGION, value: ap-northeast-2 }]
  podAnnotations: { sidecar.istio.io/inject: "false" }
  nodeSelector: { disk: ssd }
  tolerations: [{ key: telemetry, operator: Exists }]
  serviceAccountName: writer
cache:
  storage: { size: 2Gi }
  config: { cache: { durable_databases: [1] } }
  env: [{ name: TZ, value: UTC }]
queue:
  backend: { existingSecret: our-broker }
  replicas: 3
  storage: { size: 5Gi }
  config: { queue: { webhooks: { allow_private: true } } }
  env: [{ name: TZ, value: UTC }]
agents:
  enabled: true
  namespace: our-agents
  image: { repository: registry.example/otelcol, pullSecrets: [registry] }
  interval: 1m
  verifyKubelets: true
  logs: { enabled: false }
  node:
    config: { receivers: { kubelet_stats: { endpoint: "https://${env:NODE_NAME}:10250" } } }
    tolerations: []
  cluster:
    resources: { limits: { memory: 4Gi } }
    nodeSelector: { disk: ssd }
    env: [{ name: GOGC, value: "50" }]
  events: { storage: { size: null } }
scrape:
  enabled: true
  interval: 15s
  nodeExporter: false
  jobs:
    - job_name: databases
      kubernetes_sd_configs: [{ role: endpointslice, namespaces: { names: [databases] } }]
      relabel_configs: [{ source_labels: [__meta_kubernetes_service_name], target_label: service }]
syslog:
  enabled: true
  allow: [10.0.0.0/8, "2001:db8::/32"]
  service: { type: LoadBalancer, port: 1514, annotations: { balancer.example/internal: "true" } }
