{{define "pod"}}
  selector: {matchLabels: {app: {{.}}}}
  template:
    metadata: {labels: {app: {{.}}}}
    spec:
      securityContext: {runAsUser: 1000}
      terminationGracePeriodSeconds: 1
      volumes: [{name: keys, secret: {secretName: keys}}]
      containers:
      - name: app
        image: example.test/app:1
        imagePullPolicy: Never
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 5}
        volumeMounts:
        - {name: keys, mountPath: /keys}
{{- end}}
apiVersion: v1
kind: Secret
metadata: {name: keys}
data: {tls.crt: {{.Certificate}}, tls.key: {{.Key}}}
{{range .Deployments}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web-{{.}}}
spec: {{template "pod" (print "web-" .)}}
{{end}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec: {{template "pod" "db"}}
        - {name: data, mountPath: /data}
  replicas: {{.Replicas}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: LoadBalancer
  selector: {app: web-0}
  ports: [{name: http, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.test}
spec:
  group: example.test
  names: {kind: Widget, plural: widgets}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: widgets}
webhooks:
- name: widgets.example.test
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: default, name: web, path: /admit}, caBundle: {{.Certificate}}}
  rules: [{apiGroups: [example.test], apiVersions: [v1], operations: [CREATE], resources: [widgets]}]
