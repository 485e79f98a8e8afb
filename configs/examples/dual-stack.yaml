# A dual-stack cluster with kube-proxy in nftables mode. The family listed first
# in the subnets is the primary one.
apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: dual-stack
nodes:
- role: control-plane
- role: worker
networking:
  ipFamily: dual
  podSubnet: 10.128.0.0/16,fd00:10:128::/56
  serviceSubnet: 10.129.0.0/16,fd00:10:129::/112
  kubeProxyMode: nftables
