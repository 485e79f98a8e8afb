# kluster-csi and the upstream sidecars run on every node and manage that node's volumes. The source
# is in node-image/_own/kluster-csi.
apiVersion: v1
kind: Namespace
metadata:
  name: csi-local
  labels:
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: local.csi.kluster.dev
spec:
  attachRequired: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: csi-local
  namespace: csi-local
  labels:
    app: csi-local
spec:
  selector:
    matchLabels:
      app: csi-local
  template:
    metadata:
      labels:
        app: csi-local
    spec:
      serviceAccountName: csi-local
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux} # excludes simulated nodes
      tolerations:
      - operator: Exists
      containers:
      - name: driver
        image: {{image "kluster-csi"}}
        imagePullPolicy: IfNotPresent
        args:
        - --node=$(NODE_NAME)
        - --endpoint=/var/lib/kubelet/plugins/local.csi.kluster.dev/csi.sock
        - --registration=/var/lib/kubelet/plugins_registry/local.csi.kluster.dev-reg.sock
        env: &node
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        securityContext:
          privileged: true # for bidirectional mount propagation
        volumeMounts:
        - name: kubelet
          mountPath: /var/lib/kubelet
          mountPropagation: Bidirectional
        - name: data
          mountPath: /var/lib/csi-local
      - name: provisioner
        image: {{image "csi-provisioner"}}
        imagePullPolicy: IfNotPresent
        args:
        - --csi-address=/csi/csi.sock
        - --node-deployment
        - --node-deployment-base-delay=2s # reduces contention for PVCs with Immediate binding
        - --strict-topology
        - --immediate-topology=false
        - --timeout=10m # clones copy the data
        env: *node
        volumeMounts: &socket
        - name: socket
          mountPath: /csi
      - name: snapshotter
        image: {{image "csi-snapshotter"}}
        imagePullPolicy: IfNotPresent
        args:
        - --csi-address=/csi/csi.sock
        - --node-deployment
        - --timeout=10m
        - --feature-gates=CSIVolumeGroupSnapshot=false
        env: *node
        volumeMounts: *socket
      volumes:
      - name: kubelet
        hostPath:
          path: /var/lib/kubelet
          type: Directory
      - name: socket
        hostPath:
          path: /var/lib/kubelet/plugins/local.csi.kluster.dev
          type: DirectoryOrCreate
      - name: data
        hostPath:
          path: /var/lib/csi-local
          type: DirectoryOrCreate
---
# The cluster-wide controller. The upstream resizer only queries the driver's capabilities; the
# kubelet triggers the actual expansion.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: csi-local-controller
  namespace: csi-local
  labels:
    app: csi-local-controller
spec:
  selector:
    matchLabels:
      app: csi-local-controller
  template:
    metadata:
      labels:
        app: csi-local-controller
    spec:
      serviceAccountName: csi-local
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
      containers:
      - name: driver
        image: {{image "kluster-csi"}}
        imagePullPolicy: IfNotPresent
        args: [--node=$(NODE_NAME), --place]
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        volumeMounts: &socket
        - name: socket
          mountPath: /csi
      - name: resizer
        image: {{image "csi-resizer"}}
        imagePullPolicy: IfNotPresent
        args: [--csi-address=/csi/csi.sock, --handle-volume-inuse-error=false]
        volumeMounts: *socket
      volumes:
      - name: socket
        emptyDir: {}
