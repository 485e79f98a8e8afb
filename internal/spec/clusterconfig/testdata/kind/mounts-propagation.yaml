kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- role: control-plane
  extraMounts:
  - hostPath: /tmp/kluster-from-host
    containerPath: /from-host
    selinuxRelabel: true
    propagation: HostToContainer
  - hostPath: /tmp/kluster-both-ways
    containerPath: /both-ways
    propagation: Bidirectional
