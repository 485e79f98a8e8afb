apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: base}}
---
{apiVersion: example.com/v1, kind: Widget, metadata: {name: first, namespace: base}, spec: {size: 1}, status: {phase: saved}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: site, namespace: base}, data: {hello: hello}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: page, namespace: base}, data: {hello: hello}}
---
{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: turn, namespace: base}, spec: {holderIdentity: saved}}
---
{apiVersion: v1, kind: Secret, metadata: {name: password, namespace: base}, stringData: {value: saved}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: small, namespace: base}, spec: {hard: {secrets: "3"}}}
---
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: store, namespace: base},
  spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: store}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: base}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: base}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      volumes: [{name: page, configMap: {name: page}}]
      containers:
      - {name: c, image: BUSYBOX, command: [httpd, -f, -h, /page], volumeMounts: [{name: page, mountPath: /page}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: store, namespace: base, labels: {app: store}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: store, namespace: base}
spec:
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: store}}]
      containers:
      - {name: c, image: BUSYBOX, command: [sleep, "1000000"], volumeMounts: [{name: data, mountPath: /data}]}
