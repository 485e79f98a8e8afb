# Specs that are known to fail on containerd with Kubernetes v1.38.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
runtime: containerd
kubernetes: v1.38
failures: []
