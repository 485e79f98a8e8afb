apiVersion: kluster.dev/v1alpha1
kind: Cluster
prepare:
  manifests: [widgets, dev]
  wait:
  - {resource: pods, selector: app=web, namespace: shop, for: condition=Ready}
  - {resource: job/migrate, namespace: shop, for: "jsonpath={.status.succeeded}=1"}
