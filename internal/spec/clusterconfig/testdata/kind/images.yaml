kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
featureGates:
  "ImageVolume": true
  InPlacePodVerticalScalingExclusiveCPUs: no
runtimeConfig:
  "api/alpha": "false"
  "apps/v1": true
nodes:
- role: control-plane
  image: kindest/node:v1.35.4@sha256:7416a61b42b1662ca6ca89f02028ac133a309a2a30ba309614e8ec94d976dc5a
- role: worker
  image: docker.io/kindest/node:v1.35.4
