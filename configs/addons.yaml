# The add-ons that kluster installs on top of kubeadm.
#
# An add-on's objects come from its templates in addons/NAME/*.yaml and from "files". Each file is
# taken from a Go module in a module graph of components.yaml, which pins and verifies it. "module"
# defaults to the graph's first module, and the last element of "path" may be a glob. If the
# module is not served, a file has a "url" and a "sha256" instead. "patches" apply RFC 6902
# operations to objects by kind and name; a patch that matches no object is an error.
# Patches are templates too. doc.go lists the template values.
#
# "images" lists the add-on's container images by the last element of their repository. An image
# marked "onDemand" in components.yaml is loaded onto the nodes when needed. "requires" lists
# add-ons to install first. "podNetwork" marks a pod network, which is selected with networking.cni
# and cannot be changed later. "ipv4Only" refuses clusters whose pods have IPv6 addresses.
# "ociRuntime" names an OCI runtime that the nodes must have.
#
# "csiDriver" marks a storage driver and lists its capabilities in the format of Kubernetes'
# test/e2e/storage/external. Run those tests with "kluster e2e run --suite csi --csi-driver NAME".
#
# "builtIn" add-ons are installed in every cluster, subject to the conditions in their templates:
# "early" if nodes need them to become Ready, "late" if they can wait until the cluster DNS pods are
# running. All other add-ons are optional.

addons:
- name: pod-network
  description: RBAC rules for the built-in pod network
  builtIn: early
- name: runtime-classes
  description: a RuntimeClass for each OCI runtime available on the nodes
  builtIn: late
- name: storage
  description: the default StorageClass, backed by directories on each pod's node
  builtIn: late
  images: [local-path-provisioner, busybox]
- name: flannel
  description: Flannel, a VXLAN overlay pod network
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
      # Upstream's CNI plugin only delegates to other plugins, and fails pods until flanneld has
      # written its config. The nodes already have those plugins, so use them directly.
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
                # Reject packets that still have a Service address after kube-proxy. They match no
                # Service port, and something outside the node might answer them.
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
      # Drop packets for unused pod addresses, which a bridge would otherwise handle.
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --ip-blackhole-route}
      # Reach the API server the way the node does, without kube-proxy.
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: KUBERNETES_SERVICE_HOST, value: '{{.Cluster}}-api'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: KUBERNETES_SERVICE_PORT, value: "16443"}}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/initialDelaySeconds, value: 0}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/periodSeconds, value: 1}
- name: calico
  description: Calico, a pod network with network policies
  podNetwork: true
  ipv4Only: true
  images: [cni, node, kube-controllers]
  files:
  - url: https://raw.githubusercontent.com/projectcalico/calico/v3.32.1/manifests/calico-vxlan.yaml
    sha256: c2ab4f9a4ecde01d66e6f040d6745cd7f174d5ded573164c809ffb9f40a9d566 # of the file in that Git tag
  patches:
  - kind: DaemonSet
    name: calico-node
    patch: |
      - {op: test, path: /spec/template/spec/initContainers/0/image, value: '{{image "cni"}}'}
      - {op: test, path: /spec/template/spec/containers/0/image, value: '{{image "node"}}'}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: CALICO_IPV4POOL_CIDR, value: '{{index .PodSubnets 0}}'}}
      # A node may have a second address, such as keepalived's virtual IP.
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: IP_AUTODETECTION_METHOD, value: kubernetes-internal-ip}}
  - kind: Deployment
    name: calico-kube-controllers
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/image, value: '{{image "kube-controllers"}}'}
- name: metrics-server
  description: node and pod metrics for "kubectl top" and HorizontalPodAutoscalers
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
      # Tolerate control-plane nodes, so that metrics-server survives the loss of workers.
      - {op: add, path: /spec/template/spec/tolerations, value: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]}
      - {op: test, path: /spec/template/spec/containers/0/name, value: metrics-server}
      - {op: replace, path: /spec/template/spec/containers/0/image, value: '{{image "metrics-server"}}'}
      {{- if .SelfSignedKubelets}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --kubelet-insecure-tls}
      {{- else}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --kubelet-certificate-authority=/var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
      {{- end}}
      # Simulated nodes have no kubelet to scrape.
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: '--node-selector=type!=kwok'}
      # Metrics are only available after the second scrape, so use the minimum resolution (which
      # needs a shorter request timeout) and a fast readiness probe.
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --kubelet-request-timeout=5s}
      - {op: test, path: /spec/template/spec/containers/0/args/4, value: --metric-resolution=15s}
      - {op: replace, path: /spec/template/spec/containers/0/args/4, value: --metric-resolution=10s}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/initialDelaySeconds, value: 2}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/periodSeconds, value: 2}
- name: traefik
  description: Traefik, an Ingress and Gateway API controller behind a LoadBalancer Service
  images: [traefik]
  files: # the Gateway API version that this Traefik release supports
  - {graph: traefik, module: sigs.k8s.io/gateway-api, path: config/crd/standard/gateway.networking.k8s.io_*.yaml}
- name: snapshot-controller
  description: VolumeSnapshot support for CSI drivers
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
      # One replica is enough for a test cluster, and it should be available immediately.
      - {op: replace, path: /spec/replicas, value: 1}
      - {op: remove, path: /spec/minReadySeconds}
      - {op: add, path: /spec/template/spec/tolerations, value: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]}
      - {op: test, path: /spec/template/spec/containers/0/name, value: snapshot-controller}
      - {op: replace, path: /spec/template/spec/containers/0/image, value: '{{image "snapshot-controller"}}'}
      - {op: replace, path: /spec/template/spec/containers/0/args, value: [--v=2]}
- name: csi-local
  description: a CSI driver for node-local volumes, with snapshots, clones and expansion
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
        FSResizeFromSourceNotSupported: true # a directory always has the size of its disk
- name: gvisor
  description: runs eligible pods in gVisor, unless they set another RuntimeClass
  ociRuntime: runsc
- name: kwok
  description: kwok, which acts as the kubelet for simulated nodes; installed by --simulated-nodes
  images: [kwok]
  files:
  - {graph: kwok, path: kustomize/crd/bases/kwok.x-k8s.io_stages.yaml}
  - {graph: kwok, path: kustomize/rbac/service_account.yaml}
  - {graph: kwok, path: kustomize/rbac/role*.yaml}
  - {graph: kwok, path: kustomize/stage/node/fast/node-initialize.yaml}
  - {graph: kwok, path: kustomize/stage/node/heartbeat-with-lease/node-heartbeat-with-lease.yaml}
  - {graph: kwok, path: kustomize/stage/pod/fast/pod-*.yaml}
