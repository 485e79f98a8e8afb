kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- role: control-plane
  extraMounts:
  - hostPath: /tmp/kluster-files/a
    containerPath: /files
  - hostPath: ../kind/files/
    containerPath: /other-files
    readOnly: true
    selinuxRelabel: false
    propagation: None
- role: worker
  labels:
    tier: backend
    example.com/zone: ""
  extraMounts:
  - hostPath: /var/run/docker.sock
    containerPath: /var/run/docker.sock
