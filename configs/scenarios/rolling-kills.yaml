# Each control-plane node is killed as soon as the previous one has recovered, as in a careless
# rolling update. etcd never loses quorum.
name: rolling-kills
description: >
  Kills and restarts each control-plane node in turn. Writes through the load
  balancer must succeed within seconds each time.
needs: {controlPlanes: 3}
steps:
- check: {that: {ready: [all]}, within: 2m}
- fault: {kind: kill, nodes: [control-plane/1], for: 10s}
- check: {that: {writes: [load-balancer]}, within: 20s}
- wait: {until: {undone: true}, timeout: 1m}
- check: {that: {writes: [control-plane/all]}, within: 1m}
- fault: {kind: kill, nodes: [control-plane/2], for: 10s}
- check: {that: {writes: [load-balancer]}, within: 20s}
- wait: {until: {undone: true}, timeout: 1m}
- check: {that: {writes: [control-plane/all]}, within: 1m}
- fault: {kind: kill, nodes: [control-plane/3], for: 10s}
- check: {that: {writes: [load-balancer]}, within: 20s}
- wait: {until: {undone: true}, timeout: 1m}
- check: {that: {writes: [control-plane/all]}, within: 1m}
- check: {that: {ready: [all]}, within: 1m}
