apiVersion: apps/v1
kind: Deployment
metadata:
  name: kwok-controller
  namespace: kube-system
spec:
  selector:
    matchLabels: {app: kwok-controller}
  template:
    metadata:
      labels: {app: kwok-controller}
    spec:
      serviceAccountName: kwok-controller
      priorityClassName: system-cluster-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
      containers:
      - name: kwok-controller
        image: {{image "kwok"}}
        args:
        - --manage-nodes-with-annotation-selector=kwok.x-k8s.io/node=fake
        - --enable-crds=Stage
        - --node-lease-duration-seconds=40 # same as a kubelet, for realistic API load
        - --node-ip=$(POD_IP)
        env:
        - name: POD_IP
          valueFrom:
            fieldRef: {fieldPath: status.podIP}
        resources: # on a busy node, a pod without a request gets too little CPU to renew leases
          requests: {cpu: 100m}
