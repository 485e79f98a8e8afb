apiVersion: chainsaw.kyverno.io/v1alpha1
kind: Test
metadata: {name: cluster-scoped}
spec:
  steps:
  - try:
    - create: {resource: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: once}, value: 7}}
    - assert: {resource: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: once}, value: 7}}
---
apiVersion: chainsaw.kyverno.io/v1alpha1
kind: Test
metadata: {name: controllers}
spec:
  steps:
  - try:
    - apply: {resource: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}}
    - assert: {resource: {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {labels: {kubernetes.io/service-name: web}}}}
---
apiVersion: chainsaw.kyverno.io/v1alpha1
kind: Test
metadata: {name: deletion}
spec:
  steps:
  - try:
    - apply: {resource: {apiVersion: v1, kind: ConfigMap, metadata: {name: short-lived}}}
    - delete: {ref: {apiVersion: v1, kind: ConfigMap, name: short-lived}}
    - error: {resource: {apiVersion: v1, kind: ConfigMap, metadata: {name: short-lived}}}
