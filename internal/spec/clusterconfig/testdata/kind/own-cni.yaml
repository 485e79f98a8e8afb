kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
name: cilium
nodes:
- role: control-plane
- role: worker
- role: worker
networking:
  disableDefaultCNI: true
  kubeProxyMode: none
  podSubnet: "10.10.3.7/16"
  serviceSubnet: "10.11.0.0/16"
  dnsSearch: []
