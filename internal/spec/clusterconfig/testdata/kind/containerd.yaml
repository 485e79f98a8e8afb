kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
containerdConfigPatches:
- |-
  version = 2
  [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "registry.k8s.io/pause:3.10.2"
    enable_unprivileged_ports = true
    stream_idle_timeout = "1h"
    enable_cdi = true
    max_concurrent_downloads = 10
    [plugins."io.containerd.grpc.v1.cri".cni]
      bin_dir = "/opt/cni/bin"
    [plugins."io.containerd.grpc.v1.cri".registry.mirrors."docker.io"]
      endpoint = ["https://mirror.example.com"]
    [plugins."io.containerd.grpc.v1.cri".containerd]
      default_runtime_name = "runc"
      discard_unpacked_layers = false
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runsc]
        runtime_type = "io.containerd.runsc.v1"
        sandbox_mode = "podsandbox"
        [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runsc.options]
          ConfigPath = "/etc/runsc.toml"
  [plugins."io.containerd.snapshotter.v1.overlayfs"]
    upperdir_label = true
containerdConfigPatchesJSON6902:
- |-
  [{"op": "add", "path": "/plugins/io.containerd.grpc.v1.cri/registry/mirrors/ghcr.io", "value": {"endpoint": ["https://mirror.example.com"]}}]
- |-
  - op: add
    path: /plugins/io.containerd.grpc.v1.cri/containerd/disable_snapshot_annotations
    value: true
  - op: remove
    path: /plugins/io.containerd.grpc.v1.cri/enable_cdi
  - op: copy
    from: /plugins/io.containerd.grpc.v1.cri/containerd/runtimes/runsc
    path: /plugins/io.containerd.grpc.v1.cri/containerd/runtimes/a~1b
