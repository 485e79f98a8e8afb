---
apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
networking:
  dnsSearch: [example.com, corp.example.com]
  podSubnet: 10.200.0.0/24
kubeadmConfigPatches:
- |
  kind: KubeletConfiguration
  maxPods: 20
  evictionHard:
    memory.available: 100Mi
  ---
  apiVersion: kubeproxy.config.k8s.io/v1alpha1
  kind: KubeProxyConfiguration
  metricsBindAddress: 0.0.0.0:10249
  conntrack:
    maxPerCore: 0
- |
  kind: ClusterConfiguration
  controllerManager:
    extraArgs: {node-cidr-mask-size: "26"}
nodes:
- role: control-plane
- role: worker
- role: worker
- role: worker
---
