# Node suite specs that are known to fail on containerd.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
suite: node
runtime: containerd
kubernetes: v1.37
failures: []
