# cri-tools specs (suite cri) that are known to fail on CRI-O.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
suite: cri
runtime: cri-o
kubernetes: v1.37
failures:
- spec: "[k8s.io] Networking runtime should support networking runtime should support port mapping with host port and container port [Conformance]"
  reason: "the spec connects to a host port on 127.0.0.1, and CRI-O does not masquerade such connections, so the pod cannot reply"
  issue: https://github.com/cri-o/cri-o/issues/1804
- spec: "[k8s.io] PodSandbox runtime should support metrics operations runtime should support listing pod sandbox metrics [Conformance]"
  reason: "the spec needs CRI-O's included_pod_metrics, which is empty by default"
  issue: https://github.com/cri-o/cri-o/blob/v1.36.1/docs/crio.conf.5.md
- spec: "[k8s.io] PodSandbox runtime should support metrics operations runtime should support returning metrics descriptors [Conformance]"
  reason: "the spec needs CRI-O's included_pod_metrics, which is empty by default"
  issue: https://github.com/cri-o/cri-o/blob/v1.36.1/docs/crio.conf.5.md
