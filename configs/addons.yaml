# What kluster puts into clusters beside what kubeadm does.
#
# An add-on's objects are those of its own manifests, the templates addons/NAME/*.yaml,
# and those of "files": files of Go modules, each of a module graph of components.yaml,
# which pins and verifies it ("module" is another one than the graph's first; the last
# part of "path" may be a pattern). "patches" change objects by kind and name, with
# RFC 6902 operations; one that finds nothing to change is an error. Patches are
# templates as well; docs/addons.md says what templates know.
#
# "images" are the add-on's container images, by the last part of their names. An image
# that components.yaml has as "onDemand" is brought to the nodes when they lack it.
# "requires" are add-ons that come with it, before it. "podNetwork" marks a pod network,
# which clusters get by networking.cni and keep. "ociRuntime" is one that nodes must have
# for it.
#
# "csiDriver" marks a storage driver, and says what Kubernetes' own specs of storage may
# expect of it, in their words (test/e2e/storage/external in Kubernetes' source): "kluster
# e2e run --suite csi --csi-driver NAME" runs them.
#
# "builtIn" is what every cluster gets as far as the manifests' conditions hold: "early"
# for what nodes need to get ready, "late" for what can wait until pods of cluster DNS
# run. All others are for those who ask for them.

addons:
- name: pod-network
  description: what kluster's own pod network may read
  builtIn: early
- name: runtime-classes
  description: a RuntimeClass for each OCI runtime that pods can pick
  builtIn: late
- name: storage
  description: the default storage class, folders on the node that a pod lands on
  builtIn: late
  images: [local-path-provisioner, busybox]
- name: flannel
  description: Flannel, a pod network of VXLAN tunnels
  podNetwork: true
  images: [flannel]
  files:
  - {graph: flannel, path: Documentation/kube-flannel.yml}
  patches:
  - kind: ConfigMap
    name: kube-flannel-cfg
    patch: |
      - {op: remove, path: /data/cni-conf.json}
      # With nftables, and without a bridge between pods, the host needs no br_netfilter.
      - op: replace
        path: /data/net-conf.json
        value: |
          {{- $ipv4 := false}}
          {
          {{- range .PodSubnets}}
            {{- if .Addr.Is4}}
            {{- $ipv4 = true}}
            "Network": "{{.}}",
            {{- else}}
            "EnableIPv6": true,
            "IPv6Network": "{{.}}",
            {{- end}}
          {{- end}}
            "EnableIPv4": {{$ipv4}},
            "EnableNFTables": true,
            "Backend": {"Type": "vxlan"}
          }
  - kind: DaemonSet
    name: kube-flannel-ds
    patch: |
      # Upstream installs a CNI plugin that starts others by what flanneld writes, and lets
      # pods fail until then. The nodes have the others.
      - {op: test, path: /spec/template/spec/initContainers/0/name, value: install-cni-plugin}
      - {op: test, path: /spec/template/spec/initContainers/1/name, value: install-cni}
      - {op: remove, path: /spec/template/spec/initContainers}
      - {op: test, path: /spec/template/spec/volumes/1/name, value: cni-plugin}
      - {op: remove, path: /spec/template/spec/volumes/1}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: cni, mountPath: /etc/cni/net.d}}
      - op: add
        path: /spec/template/spec/containers/0/lifecycle
        value:
          postStart:
            exec:
              command:
              - sh
              - -euc
              - |
                # What is still addressed to a Service after kube-proxy had its chance has no such
                # port, and outside the node somebody may answer for any address.
                {
                  echo "add table inet kluster-services"
                  for hook in forward output; do
                    chain="inet kluster-services $hook"
                    echo "add chain $chain { type filter hook $hook priority filter; }"
                    echo "flush chain $chain"
                    {{- range .ServiceSubnets}}
                    to="{{if .Addr.Is4}}ip{{else}}ip6{{end}} daddr {{.}}"
                    echo "add rule $chain $to meta l4proto tcp reject with tcp reset"
                    echo "add rule $chain $to reject with icmpx admin-prohibited"
                    {{- end}}
                  done
                } | nft -f -
                until [ -s /run/flannel/subnet.env ]; do sleep 0.1; done
                . /run/flannel/subnet.env
                ranges= routes=
                if [ -n "${FLANNEL_SUBNET-}" ]; then # the first address of the subnet: 10.244.1.1/24
                  address=${FLANNEL_SUBNET%/*}
                  ranges="[{\"subnet\": \"${address%.*}.$((${address##*.} - 1))/${FLANNEL_SUBNET#*/}\"}]"
                  routes='{"dst": "0.0.0.0/0"}'
                fi
                if [ -n "${FLANNEL_IPV6_SUBNET-}" ]; then # fd00:10:244:1::1/64
                  ranges="${ranges:+$ranges, }[{\"subnet\": \"${FLANNEL_IPV6_SUBNET%1/*}0/${FLANNEL_IPV6_SUBNET#*/}\"}]"
                  routes="${routes:+$routes, }{\"dst\": \"::/0\"}"
                fi
                cat > /etc/cni/net.d/flannel.new <<END
                {"cniVersion": "1.0.0", "name": "flannel", "plugins": [
                  {"type": "ptp", "mtu": $FLANNEL_MTU, "ipam": {
                    "type": "host-local", "dataDir": "/run/cni-ipam-state", "ranges": [$ranges], "routes": [$routes]}},
                  {"type": "portmap", "capabilities": {"portMappings": true}}]}
                END
                mv /etc/cni/net.d/flannel.new /etc/cni/net.d/10-flannel.conflist
      - {op: test, path: /spec/template/spec/containers/0/name, value: kube-flannel}
      - {op: replace, path: /spec/template/spec/containers/0/image, value: '{{image "flannel"}}'}
      # For addresses that no pod has, which a bridge would answer for.
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --ip-blackhole-route}
      # The node's own way to the API, which needs no kube-proxy.
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: KUBERNETES_SERVICE_HOST, value: '{{.Cluster}}-api'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: KUBERNETES_SERVICE_PORT, value: "16443"}}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/initialDelaySeconds, value: 0}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/periodSeconds, value: 1}
- name: metrics-server
  description: figures of nodes and pods, for "kubectl top" and HorizontalPodAutoscalers
  images: [metrics-server]
  files:
  - {graph: metrics-server, path: manifests/base/apiservice.yaml}
  - {graph: metrics-server, path: manifests/base/rbac.yaml}
  - {graph: metrics-server, path: manifests/base/service.yaml}
  - {graph: metrics-server, path: manifests/base/deployment.yaml}
  patches: # upstream's kustomization adds the labels
  - kind: Service
    name: metrics-server
    patch: |
      - {op: add, path: /spec/selector, value: {k8s-app: metrics-server}}
  - kind: Deployment
    name: metrics-server
    patch: |
      - {op: add, path: /metadata/labels, value: {k8s-app: metrics-server}}
      - {op: add, path: /spec/selector, value: {matchLabels: {k8s-app: metrics-server}}}
      - {op: add, path: /spec/template/metadata, value: {labels: {k8s-app: metrics-server}}}
      # It may run on a control plane, so that it is there when workers go.
      - {op: add, path: /spec/template/spec/tolerations, value: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]}
      - {op: test, path: /spec/template/spec/containers/0/name, value: metrics-server}
      - {op: replace, path: /spec/template/spec/containers/0/image, value: '{{image "metrics-server"}}'}
      {{- if .SelfSignedKubelets}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --kubelet-insecure-tls}
      {{- else}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --kubelet-certificate-authority=/var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
      {{- end}}
      # Simulated nodes have no kubelet to ask.
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: '--node-selector=type!=kwok'}
      # The least that it takes, for which a look must take less, and a probe that sees at
      # once when the second look at the nodes is through: there is no figure before.
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --kubelet-request-timeout=5s}
      - {op: test, path: /spec/template/spec/containers/0/args/4, value: --metric-resolution=15s}
      - {op: replace, path: /spec/template/spec/containers/0/args/4, value: --metric-resolution=10s}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/initialDelaySeconds, value: 2}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/periodSeconds, value: 2}
- name: traefik
  description: Traefik, a controller of Ingresses and of the Gateway API, behind a Service of type LoadBalancer
  images: [traefik]
  files: # of the version of the Gateway API that this Traefik is made for
  - {graph: traefik, module: sigs.k8s.io/gateway-api, path: config/crd/standard/gateway.networking.k8s.io_*.yaml}
- name: snapshot-controller
  description: VolumeSnapshots, for storage drivers that can make them
  images: [snapshot-controller]
  files:
  - {graph: csi-snapshotter, module: github.com/kubernetes-csi/external-snapshotter/client/v8, path: config/crd/*snapshot.storage.k8s.io_*.yaml}
  - {graph: csi-snapshotter, path: deploy/kubernetes/snapshot-controller/rbac-snapshot-controller.yaml}
  - {graph: csi-snapshotter, path: deploy/kubernetes/snapshot-controller/setup-snapshot-controller.yaml}
  patches:
  - kind: RoleBinding
    name: snapshot-controller-leaderelection
    patch: |
      - {op: add, path: /subjects/0/namespace, value: kube-system}
  - kind: Deployment
    name: snapshot-controller
    patch: |
      # One is enough here, and is there at once.
      - {op: replace, path: /spec/replicas, value: 1}
      - {op: remove, path: /spec/minReadySeconds}
      - {op: add, path: /spec/template/spec/tolerations, value: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]}
      - {op: test, path: /spec/template/spec/containers/0/name, value: snapshot-controller}
      - {op: replace, path: /spec/template/spec/containers/0/image, value: '{{image "snapshot-controller"}}'}
      - {op: replace, path: /spec/template/spec/containers/0/args, value: [--v=2]}
- name: csi-local
  description: a storage driver for volumes on the nodes' own disks, with snapshots, clones and expansion
  requires: [snapshot-controller]
  images: [kluster-csi, csi-provisioner, csi-resizer, csi-snapshotter]
  csiDriver:
    StorageClass: {FromExistingClassName: csi-local}
    SnapshotClass: {FromExistingClassName: csi-local}
    DriverInfo:
      Name: local.csi.kluster.dev
      SupportedSizeRange: {Min: 1Mi}
      TopologyKeys: [local.csi.kluster.dev/node]
      Capabilities:
        persistence: true
        fsGroup: true
        exec: true
        multipods: true
        multiplePVsSameID: true
        readWriteOncePod: true
        topology: true
        singleNodeVolume: true
        nodeExpansion: true
        controllerExpansion: true
        snapshotDataSource: true
        pvcDataSource: true
        FSResizeFromSourceNotSupported: true # folders have the size of their disk
- name: gvisor
  description: every pod that can runs in gVisor, unless it picks another RuntimeClass
  ociRuntime: runsc
- name: kwok
  description: kwok, which plays the kubelets of simulated nodes; comes with --simulated-nodes
  images: [kwok]
  files:
  - {graph: kwok, path: kustomize/crd/bases/kwok.x-k8s.io_stages.yaml}
  - {graph: kwok, path: kustomize/rbac/service_account.yaml}
  - {graph: kwok, path: kustomize/rbac/role*.yaml}
  - {graph: kwok, path: kustomize/stage/node/fast/node-initialize.yaml}
  - {graph: kwok, path: kustomize/stage/node/heartbeat-with-lease/node-heartbeat-with-lease.yaml}
  - {graph: kwok, path: kustomize/stage/pod/fast/pod-*.yaml}
