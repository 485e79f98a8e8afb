# Specs that are known to fail on cri-o with Kubernetes v1.37.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
runtime: cri-o
kubernetes: v1.37
failures: []
