kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- role: control-plane
  extraMounts:
  - hostPath: ./files/audit.yaml
    containerPath: /etc/kubernetes/policies/audit.yaml
    readOnly: true
kubeadmConfigPatches:
- |
  apiVersion: kubeadm.k8s.io/v1beta3
  kind: ClusterConfiguration
  metadata:
    name: config
  apiServer:
    timeoutForControlPlane: 4m
    certSANs: [localhost, api.example.com]
    extraArgs:
      audit-log-path: /var/log/kubernetes/audit.log
      audit-policy-file: /etc/kubernetes/policies/audit.yaml
      v: 4
    extraVolumes:
    - name: audit
      hostPath: /etc/kubernetes/policies
      mountPath: /etc/kubernetes/policies
      readOnly: true
      pathType: DirectoryOrCreate
  controllerManager:
    extraArgs:
      leader-elect: null
  etcd:
    local:
      dataDir: /tmp/etcd
      extraArgs:
        unsafe-no-fsync: true
kubeadmConfigPatchesJSON6902:
- group: kubeadm.k8s.io
  version: v1beta3
  kind: ClusterConfiguration
  patch: |
    - op: add
      path: /apiServer/certSANs/-
      value: my-hostname
    - op: add
      path: /scheduler/extraArgs/v
      value: "2"
- kind: ClusterConfiguration
  patch: |
    [{"op": "add", "path": "/apiServer/extraArgs/-", "value": {"name": "profiling", "value": "false"}}]
- kind: ClusterConfiguration
  patch: |
    - {op: replace, path: /scheduler, value: {extraArgs: {profiling: "false"}}}
