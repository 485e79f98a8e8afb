# The etcd leader's node is killed and restarted. The API recovers within seconds, and the node is
# Ready soon after it starts.
name: lose-leader
description: >
  Kills the etcd leader's node and restarts it 30 seconds later. Writes continue
  through the load balancer, and the node rejoins by itself.
needs: {controlPlanes: 3}
steps:
- check: {that: {ready: [all]}, within: 2m}
- fault: {kind: kill, nodes: [leader], for: 30s, as: victim}
- name: writes succeed again
  check: {that: {writes: [load-balancer]}, within: 10s, during: 10s}
- name: etcd elects a new leader
  check: {that: {writes: [leader]}, within: 10s}
- wait: {until: {undone: true}, timeout: 2m}
- name: the node recovers
  check: {that: {answers: [$victim]}, within: 1m}
- check: {that: {ready: [all]}, within: 1m}
