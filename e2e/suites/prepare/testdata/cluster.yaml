apiVersion: kluster.dev/v1alpha1
kind: Cluster
prepare:
  manifests: [widgets, dev]
