kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking:
  ipFamily: dual
  apiServerAddress: "::1"
  podSubnet: "fd00:10:1::/56,10.1.0.0/16"
  kubeProxyMode: nftables
