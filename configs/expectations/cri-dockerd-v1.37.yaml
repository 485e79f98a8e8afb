# Specs that are known to fail on cri-dockerd with Kubernetes v1.37.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
runtime: cri-dockerd
kubernetes: v1.37
failures:
- spec: "[sig-node] Pod InPlace Resize Container guaranteed pods with multiple containers 3 containers - increase cpu & mem on c1, c2, decrease cpu & mem on c3 - net increase [MinimumKubeletVersion:1.34] [Conformance]"
  reason: &usage >-
    the kubelet lowers a memory limit only if it knows the container's usage ("missing container memory usage");
    cri-dockerd 0.4.3 reports only the working set
  issue: &stats https://github.com/Mirantis/cri-dockerd/issues/574
- spec: "[sig-node] Pod InPlace Resize Container guaranteed pods with multiple containers 3 containers - increase cpu & mem on c1, decrease cpu & mem on c2, c3 - net decrease [MinimumKubeletVersion:1.34] [Conformance]"
  reason: *usage
  issue: *stats
- spec: "[sig-node] Pod InPlace Resize Container guaranteed pods with multiple containers 3 containers - increase: CPU (c1,c3), memory (c2, c3) ; decrease: CPU (c2) [MinimumKubeletVersion:1.34] [Conformance]"
  reason: *usage
  issue: *stats
- spec: "[sig-node] Pod InPlace Resize Container burstable pods - extended 6 containers - various operations performed (including adding limits and requests) [MinimumKubeletVersion:1.34] [Conformance]"
  reason: &resources >-
    cri-dockerd 0.4.3 does not report a container's resources, so the pod status keeps the old values when a resize removes
    some ("status resources mismatch")
  issue: &status https://github.com/Mirantis/cri-dockerd/issues/406
- spec: "[sig-node] Pod InPlace Resize Container burstable pods - extended resize with equivalents [MinimumKubeletVersion:1.34] [Conformance]"
  reason: *resources
  issue: *status
- spec: "[sig-node] ImageVolume should succeed with pod and pull policy of Always [LinuxOnly] [MinimumKubeletVersion:1.35] [Conformance]"
  reason: cri-dockerd 0.4.3 does not support image volumes
  issue: https://github.com/Mirantis/cri-dockerd/issues/526
