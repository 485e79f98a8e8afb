# One etcd member runs out of disk space and exits with "no space left on device". The other members
# keep serving, and it recovers once space is freed.
name: disk-full
description: >
  Fills the disk of one etcd member for a minute. Writes through its node fail
  while the others keep serving, and it recovers once space is freed.
needs: {controlPlanes: 3}
steps:
- check: {that: {writes: [control-plane/all]}, within: 2m}
- fault: {kind: disk-full, nodes: [control-plane/any], for: 1m, as: victim}
- name: writes fail on the node with the full disk
  check: {that: {refuses: [$victim]}, within: 30s}
- name: the other nodes keep serving
  check: {that: {writes: [load-balancer]}, within: 10s, during: 10s}
- wait: {until: {undone: true}, timeout: 2m}
- name: the node recovers
  check: {that: {writes: [control-plane/all]}, within: 30s}
- check: {that: {ready: [all]}, within: 1m}
