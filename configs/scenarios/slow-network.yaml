# The etcd leader gets intercontinental latency and packet loss while a control-plane node has
# little bandwidth. etcd's timing (100 ms heartbeat, 1 s election timeout) must tolerate this.
name: slow-network
description: >
  Adds latency, packet loss and a bandwidth limit. The etcd leader gets 50 ms of
  delay and 1% loss, and one node gets 5 Mbit/s. The API must keep serving, and
  all nodes must stay Ready.
needs: {controlPlanes: 3}
steps:
- check: {that: {ready: [all]}, within: 2m}
- parallel:
  - fault: {kind: latency, nodes: [leader], for: 1m, params: {delay: 50ms, jitter: 5ms}}
  - fault: {kind: loss, nodes: [leader], for: 1m, params: {percent: 1}}
  - fault: {kind: bandwidth, nodes: [control-plane/1], for: 1m, params: {rate: 5mbit}}
- name: the API keeps serving
  check: {that: {writes: [load-balancer]}, within: 10s, during: 20s}
- check: {that: {ready: [all]}}
- wait: {until: {undone: true}, timeout: 2m}
- check: {that: {ready: [all]}, within: 30s}
