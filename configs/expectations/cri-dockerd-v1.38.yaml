# Specs that are known to fail on cri-dockerd with Kubernetes v1.38.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
runtime: cri-dockerd
kubernetes: v1.38
failures:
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
