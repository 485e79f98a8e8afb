# As with kubeadm, these components serve metrics only on 127.0.0.1 by default.
apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
nodes: [{role: control-plane}, {role: control-plane}, {role: control-plane}]
kubeadmConfigPatches:
- |
  kind: ClusterConfiguration
  controllerManager: {extraArgs: {bind-address: 0.0.0.0}}
  scheduler: {extraArgs: {bind-address: 0.0.0.0}}
  etcd: {local: {extraArgs: {listen-metrics-urls: "http://0.0.0.0:2381"}}}
- |
  kind: KubeProxyConfiguration
  metricsBindAddress: 0.0.0.0
