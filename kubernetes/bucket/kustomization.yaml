# A collector that keeps a copy of its data in a bucket. Name this folder under `components` in ../kustomization.yaml;
# docs/operations/kubernetes.md has the steps.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: collector.yaml
