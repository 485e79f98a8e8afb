# Node suite specs that are known to fail on cri-o.
# List only failures seen in a run's report. See docs/e2e.md for the fields.
suite: node
runtime: cri-o
kubernetes: v1.37
failures: []
