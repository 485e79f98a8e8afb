# One control-plane node is partitioned from the other two but can still reach the load balancer.
# Then only its outgoing packets are dropped. It must not acknowledge writes while isolated, and
# must recover by itself afterwards.
name: split-brain
description: >
  Isolates a control-plane node, first in both directions and then in one. It
  must refuse writes while the majority keeps serving, and recover afterwards.
needs: {controlPlanes: 3}
steps:
- check: {that: {writes: [control-plane/all]}, within: 2m}
- fault: {kind: partition, nodes: [leader], from: [followers], for: 2m, as: minority}
- name: the minority refuses writes
  check: {that: {refuses: [$minority]}, within: 30s, during: 10s}
- name: the majority keeps serving
  check: {that: {writes: [load-balancer]}, within: 10s, during: 5s}
- clear: true
- name: the minority recovers
  check: {that: {writes: [control-plane/all]}, within: 30s}
- name: one-way partition
  fault: {kind: partition, nodes: [$minority], from: [control-plane/all], for: 2m, params: {direction: out}}
- check: {that: {writes: [load-balancer]}, within: 10s, during: 10s}
- clear: true
- check: {that: {writes: [control-plane/all]}, within: 30s}
- check: {that: {ready: [all]}, within: 1m}
