# cri-tools specs (suite cri) that are known to fail on containerd.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
suite: cri
runtime: containerd
kubernetes: v1.37
failures:
- spec: "[k8s.io] Security Context UserNamespaces when Host idmap mount support is needed runtime should support NamespaceMode_POD"
  reason: >-
    layers of preloaded images are symlinks, and containerd ID-maps the whole layer directory, which does not cover the symlink
    targets; images that the node pulled itself are mapped correctly
  issue: https://github.com/containerd/containerd/pull/12092
