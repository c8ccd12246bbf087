# Two queue-bridges without a volume, in front of a RabbitMQ or Kafka. Name this folder under `components` in ../kustomization.yaml;
# docs/operations/kubernetes.md has the steps.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - disruptions.yaml
configMapGenerator:
  # This file replaces ../config/queue-bridge.yaml.
  - name: outrigger-config
    behavior: merge
    files:
      - config/queue-bridge.yaml
patches:
  - path: queue-bridge.yaml
  - path: network.yaml
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: queue-bridge }
      spec: { template: { spec: { volumes: [{ name: data, persistentVolumeClaim: null }] } } }
  - patch: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: queue-data }
      $patch: delete
