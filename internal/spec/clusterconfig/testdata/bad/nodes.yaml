kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking:
  podSubnet: 10.96.0.0/24
  kubeProxyMode: ipvs
nodes:
- role: control-plane
  image: kindest/node:v1.20.3
- role: control-plane
  image: kindest/node
  extraPortMapping: []
  kubeadmConfigPatches:
  - |
    kind: ClusterConfiguration
    apiServer:
      extraArgs: {a: [b]}
  - |
    foo: bar
  kubeadmConfigPatchesJSON6902:
  - kind: ClusterConfiguration
    patch: |
      - op: put
        path: /a
  - group: x
    version: v1beta3
    kind: ClusterConfiguration
    patch: "[]"
containerdConfigPatches:
- |
  [plugins
