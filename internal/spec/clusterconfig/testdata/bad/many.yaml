apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: My_Cluster
kubernetesVersion: v1.24.4
runtim: crio
nodes:
- role: controlplane
- role: worker
  count: 0
  labels:
    "bad key!": x
    ok: "bad value!"
  taints:
  - key: a
    effect: NoScheduel
  cpus: lots
  memory: 2
  extraMounts:
  - hostPath: relative
    containerPath: also/relative
    propagation: bidirectional
  extraPortMappings:
  - containerPort: 0
    hostPort: 99999
    protocol: HTTP
    listenAddress: localhost
  env:
    "1A": x
- role: worker
  count: three
- null
networking:
  ipFamily: ipv5
  kubeProxyMode: userspace
  cni: [none]
  apiServerAddress: here
  apiServerPort: -1
  dnsSearch: example.com
featureGates:
  X: maybe
  "not a gate": true
runtimeConfig:
  "a,b": "true"
  api/all: sure
patches:
  kubelet:
    kind: KubeProxyConfiguration
  kubeadm:
  - kind: ClusterConfigration
  - "{"
  - - 1
  containerd:
  - "[plugins"
