# Node suite specs that are known to fail on cri-dockerd.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
suite: node
runtime: cri-dockerd
kubernetes: v1.37
failures:
- spec: "[sig-node] Kubelet PodOverhead handling [LinuxOnly] PodOverhead cgroup accounting On running pod with PodOverhead defined Pod cgroup should be sum of overhead and resource limits [NodeConformance]"
  reason: "the spec needs the runtime handler test-handler, and cri-dockerd 0.4.3 accepts only the handler docker"
  issue: https://github.com/Mirantis/cri-dockerd/issues/111
- spec: "[sig-node] Mount recursive read-only [LinuxOnly] Mount recursive read-only when the runtime does not support recursive read-only mounts should accept non-recursive read-only mounts [NodeConformance]"
  reason: "Docker Engine 25 and later make read-only mounts recursive, and cri-dockerd does not opt out"
  issue: https://github.com/moby/moby/issues/47158
