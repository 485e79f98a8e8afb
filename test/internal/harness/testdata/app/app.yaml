{{- range .Databases}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{.}}, namespace: default}
spec:
  selector: {matchLabels: {app: {{.}}}}
  template:
    metadata: {labels: {app: {{.}}}}
    spec:
      containers:
      - name: redis
        image: {{$.RedisImage}}
        imagePullPolicy: Never
        args: [--dir, /data, --appendonly, "yes", --appendfsync, always, --save, "", --protected-mode, "no"]
        readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
{{- if eq . "scratch"}}
      volumes: [{name: data, emptyDir: {}}]
{{- else}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
{{- end}}
---
apiVersion: v1
kind: Service
metadata: {name: {{.}}, namespace: default}
spec: {selector: {app: {{.}}}, ports: [{port: 6379}]}
---
{{- end}}
apiVersion: batch/v1
kind: Job
metadata: {name: seed, namespace: default}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: seed
        image: {{.Image}}
        imagePullPolicy: Never
        args: [seed]
        env: [{name: DATABASES, value: "{{range .Databases}}{{.}} {{end}}"}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app, namespace: default}
spec:
  replicas: {{.Replicas}}
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      containers:
      - name: app
        image: {{.Image}}
        imagePullPolicy: Never
        env:
        - {name: DATABASES, value: "{{range .Databases}}{{.}} {{end}}"}
        - {name: EXIT_ON_LOSS, value: "{{.ExitOnLoss}}"}
        readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: app, namespace: default}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: app}}}
---
apiVersion: v1
kind: Service
metadata: {name: app, namespace: default}
spec: {type: LoadBalancer, selector: {app: app}, ports: [{port: 80, targetPort: 8080}]}
