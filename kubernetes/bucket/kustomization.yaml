# Three collectors that share a bucket. Name this folder under `components` in ../kustomization.yaml; ../README.md has the steps.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - disruptions.yaml
patches:
  - path: collector.yaml
