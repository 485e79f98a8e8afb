# One change, written once for each version of kubeadm's configuration: the
# newest is used.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
kubeadmConfigPatches:
- |
  apiVersion: kubeadm.k8s.io/v1beta2
  kind: ClusterConfiguration
  useHyperKubeImage: true
  dns:
    type: CoreDNS
  apiServer:
    extraArgs:
      enable-admission-plugins: PodNodeSelector
- |
  apiVersion: kubeadm.k8s.io/v1beta3
  kind: ClusterConfiguration
  apiServer:
    extraArgs:
      enable-admission-plugins: NodeRestriction
  ---
  kind: InitConfiguration
  nodeRegistration:
    ignorePreflightErrors: [Swap]
- |
  apiVersion: kubeadm.k8s.io/v1beta4
  kind: ClusterConfiguration
  apiServer:
    extraArgs:
    - name: enable-admission-plugins
      value: NodeRestriction,MutatingAdmissionWebhook
    - name: v
      value: 2
containerdConfigPatches:
- |
  version = 2
  [plugins."io.containerd.grpc.v1.cri"]
  max_concurrent_downloads = 5
- |
  version = 3
  [plugins."io.containerd.cri.v1.images"]
  max_concurrent_downloads = 5
