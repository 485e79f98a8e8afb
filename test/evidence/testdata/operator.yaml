apiVersion: v1
kind: Namespace
metadata: {name: widget-system}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  names: {kind: Widget, plural: widgets}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: operator, namespace: widget-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: widget-operator}
rules:
- {apiGroups: [""], resources: [services], verbs: [create]}
- {apiGroups: [""], resources: [secrets, configmaps], verbs: [create]}
- {apiGroups: [apps], resources: [deployments], verbs: [create, get]}
- {apiGroups: [example.com], resources: [widgets], verbs: [list, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: widget-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: widget-operator}
subjects: [{kind: ServiceAccount, name: operator, namespace: widget-system}]
---
apiVersion: v1
kind: Secret
metadata: {name: tls, namespace: widget-system}
data: {tls.crt: CERTIFICATE, tls.key: KEY}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: widget-system}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      serviceAccountName: operator
      volumes: [{name: tls, secret: {secretName: tls}}]
      containers:
      - name: manager
        image: widget:dev
        volumeMounts: [{name: tls, mountPath: /tls}]
        readinessProbe: {tcpSocket: {port: 9443}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: widget-system}
spec:
  selector: {app: operator}
  ports: [{port: 443, targetPort: 9443}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: widgets}
webhooks:
- name: widgets.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: widget-system, name: webhook}, caBundle: CERTIFICATE}
  rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [widgets], operations: [CREATE]}]
