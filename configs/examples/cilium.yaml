# Cilium as the pod network. Needs helm on the PATH. Cilium's agent sets
# kernel.unprivileged_bpf_disabled=1 in the host's kernel, until the host reboots.
apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: cilium
nodes:
- role: control-plane
- role: worker
  count: 2
networking:
  cni: none
prepare:
  charts:
  - chart: cilium
    repo: https://helm.cilium.io
    version: 1.20.5
    namespace: kube-system
    values:
      ipam: {mode: kubernetes}
  # Without a pod network, kluster cannot wait for these by itself.
  wait:
  - {resource: nodes, for: condition=Ready}
  - {resource: deployment/coredns, namespace: kube-system, for: condition=Available}
  - {resource: deployment/local-path-provisioner, namespace: local-path-storage, for: condition=Available}
