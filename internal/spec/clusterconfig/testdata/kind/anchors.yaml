apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
nodes:
- role: control-plane
  labels: &labels
    team: a
- &worker
  role: worker
  labels:
    <<: *labels
    zone: "1"
- <<: *worker
  labels: *labels
- *worker
