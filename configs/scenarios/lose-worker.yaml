# A worker is killed and stays down until Kubernetes marks it NotReady, which takes up to a minute.
# The API keeps serving, and the worker rejoins by itself once it is restarted.
name: lose-worker
description: >
  Kills a worker and restarts it once it is NotReady. The API must keep serving,
  and the worker must become Ready again.
needs: {controlPlanes: 1, workers: 1}
steps:
- check: {that: {ready: [all]}, within: 2m}
- fault: {kind: kill, nodes: [worker/any], for: 5m, as: victim}
- name: the API keeps serving
  check: {that: {writes: [control-plane/all]}, within: 10s, during: 10s}
- name: the worker becomes NotReady
  check: {that: {notReady: [$victim]}, within: 2m}
- name: restart the worker
  clear: true
- name: the worker recovers
  check: {that: {ready: [all]}, within: 2m}
