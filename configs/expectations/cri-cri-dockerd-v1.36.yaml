# cri-tools specs (suite cri) that are known to fail on cri-dockerd.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
suite: cri
runtime: cri-dockerd
kubernetes: v1.36
failures:
- spec: "[k8s.io] Container Mount Readonly runtime should support readonly mounts should support non-recursive readonly mounts"
  reason: "Docker Engine 25 and later make read-only mounts recursive, and cri-dockerd does not opt out"
  issue: https://github.com/moby/moby/issues/47158
- spec: "[k8s.io] Container runtime should support basic operations on container runtime should support execSync with timeout [Conformance]"
  reason: "Docker Engine cannot kill an exec process, so it keeps running after the timeout"
  issue: https://github.com/kubernetes/kubernetes/issues/110070
- spec: "[k8s.io] Container runtime should support log runtime should support reopening container log [Conformance]"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Container runtime should support log runtime should support starting container with log [Conformance]"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Idempotence RemoveContainer should not return an error if not found"
  reason: "cri-dockerd returns an error for a missing container, but CRI requires success"
  issue: https://github.com/kubernetes-sigs/cri-tools/pull/1536
- spec: "[k8s.io] Idempotence StopContainer should not return an error if already stopped"
  reason: "cri-dockerd returns an error for a missing container, but CRI requires success"
  issue: https://github.com/kubernetes-sigs/cri-tools/pull/1536
- spec: "[k8s.io] Idempotence StopContainer should not return an error if not found"
  reason: "cri-dockerd returns an error for a missing container, but CRI requires success"
  issue: https://github.com/kubernetes-sigs/cri-tools/pull/1536
- spec: "[k8s.io] Image Identifier Consistency should return the same image identifier across all APIs [Conformance]"
  reason: "a pull returns the image name and digest, but CRI in Kubernetes 1.36 requires the image ID"
  issue: https://github.com/Mirantis/cri-dockerd/issues/546
- spec: "[k8s.io] Image Identifier Consistency should return the same image identifier when pulled from different registries [Conformance]"
  reason: "a pull returns the image name and digest, but CRI in Kubernetes 1.36 requires the image ID"
  issue: https://github.com/Mirantis/cri-dockerd/issues/546
- spec: "[k8s.io] Security Context NamespaceOption runtime should support HostNetwork is true"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Security Context NamespaceOption runtime should support HostNetwork is false"
  reason: "the spec expects container logs in CRI format, and passes only if it reads the log while that is still empty"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Security Context NoNewPrivs should allow privilege escalation when false"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Security Context NoNewPrivs should not allow privilege escalation when true"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Security Context SeccompProfilePath runtime should ignore a seccomp profile that blocks setting hostname when privileged"
  reason: "cri-dockerd 0.4.3 passes a privileged container's seccomp profile to Docker Engine, which applies it"
  issue: https://github.com/Mirantis/cri-dockerd/pull/449
- spec: "[k8s.io] Security Context bucket runtime should support RunAsGroup"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Security Context bucket runtime should support that ReadOnlyRootfs is false"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Security Context bucket runtime should support that ReadOnlyRootfs is true"
  reason: "the spec expects container logs in CRI format, but Docker Engine writes its own format"
  issue: https://github.com/Mirantis/cri-dockerd/issues/213
- spec: "[k8s.io] Image Volume [Feature:ImageVolume] should correctly mount image and enforce read-only"
  reason: "cri-dockerd 0.4.3 does not support image volumes"
  issue: https://github.com/Mirantis/cri-dockerd/issues/526
- spec: "[k8s.io] Image Volume [Feature:ImageVolume] should return image digest in ContainerStatus mounts"
  reason: "cri-dockerd 0.4.3 does not support image volumes"
  issue: https://github.com/Mirantis/cri-dockerd/issues/526
- spec: "[k8s.io] Image Volume [Feature:ImageVolume] subPath should succeed when using a valid subPath"
  reason: "cri-dockerd 0.4.3 does not support image volumes"
  issue: https://github.com/Mirantis/cri-dockerd/issues/526
flaky:
- "[k8s.io] Security Context NamespaceOption runtime should support HostNetwork is false"
