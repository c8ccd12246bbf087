# Collector, cache-proxy and queue-bridge for a Kubernetes cluster. README.md says what to do before `kubectl apply -k kubernetes`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: outrigger
resources:
  - namespace.yaml
  - collector.yaml
  - cache-proxy.yaml
  - queue-bridge.yaml
  - network.yaml
# `clickhouse` runs three collectors on a ClickHouse, and `broker` two queue-bridges on a RabbitMQ or Kafka. In place of `clickhouse`,
# `bucket` keeps a copy of one collector's data in S3. Keep what you need:
# components: [clickhouse, broker]
configMapGenerator:
  - name: outrigger-config
    files:
      - config/collector.yaml
      - config/cache-proxy.yaml
      - config/queue-bridge.yaml
# Made by `outrigger token init`; they are not in the repository.
secretGenerator:
  - name: outrigger-tokens
    # With a fixed name, a change restarts no pod. The program reads both files again.
    options: { disableNameSuffixHash: true }
    files:
      - secrets/tokens.yaml
      - token=secrets/bridge.token
images:
  # Where you have pushed the image. Its tag is the version, unless you add `newTag`.
  - name: outrigger
    newName: registry.example/outrigger
