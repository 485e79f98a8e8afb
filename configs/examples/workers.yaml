# One control plane node and three workers. The first worker publishes HTTP and
# HTTPS ports on the host and mounts a host directory. The other two have CPU and
# memory limits, and a taint.
apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: workers
nodes:
- role: control-plane
- role: worker
  labels:
    example.com/ingress: "true"
  extraPortMappings:
  - containerPort: 80
    hostPort: 8080
  - containerPort: 443
    hostPort: 8443
  extraMounts:
  - hostPath: /tmp
    containerPath: /host/tmp
    readOnly: true
- role: worker
  count: 2
  labels:
    example.com/size: small
  taints:
  - key: example.com/size
    value: small
    effect: NoSchedule
  cpus: "1.5"
  memory: 2Gi
  env:
    EXAMPLE: "1"
featureGates:
  ContextualLogging: true
runtimeConfig:
  api/alpha: "false"
patches:
  kubelet:
    maxPods: 60
  kubeadm:
  - kind: ClusterConfiguration
    apiServer:
      extraArgs:
      - name: v
        value: "3"
  containerd:
  - |
    [plugins."io.containerd.cri.v1.images"]
    max_concurrent_downloads = 5
