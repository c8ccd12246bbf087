# Three collectors that store in ClickHouse. Name this folder under `components` in ../kustomization.yaml;
# docs/operations/kubernetes.md has the steps.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - disruptions.yaml
configMapGenerator:
  # This file replaces ../config/collector.yaml.
  - name: outrigger-config
    behavior: merge
    files:
      - config/collector.yaml
patches:
  - path: collector.yaml
