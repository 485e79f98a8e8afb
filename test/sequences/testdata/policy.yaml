# Only the application reaches the database, and only on its port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db, namespace: default}
spec:
  podSelector: {matchLabels: {app: db}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: app}}}]
    ports: [{port: 6379}]
---
# Nothing listens on this port. Without the policy, a connection is refused instead of dropped.
apiVersion: v1
kind: Service
metadata: {name: denied, namespace: default}
spec: {selector: {app: db}, ports: [{port: 80}]}
