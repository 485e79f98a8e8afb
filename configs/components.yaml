# The contents of a node image.
#
# Placeholders:
#   {version}         the version of the component's graph
#   {number}          {version} without the "v"
#   {short}           {number} without a final ".0"
#   {major}, {minor}  the first two parts of {version}
#   {kubernetes}      the Kubernetes version
#   {arch}, {uname}   the architecture, as Go and the kernel name it

# Module graphs. Each is built by one "go build" run and has its own go.mod
# (modules/NAME-VERSION). A graph without a version takes it from versions.yaml.
# Every graph has the dependency versions in upstream's go.mod.
#   staging       has Kubernetes' version, and replaces its in-tree k8s.io modules with the published ones
#   cgo           builds in a container of the node's Debian
#   replace       substitutes modules that the module proxy does not serve
#   incompatible  has no go.mod; vendor.mod lists its dependencies
#   own           lists kluster's main packages (node-image/_own) that use the graph's modules
#   differs       describes how the build differs from upstream's. Its version gets "+kluster", its image tag "-kluster"
#   corrections   replace the text "old", which must occur once in a file of the first module, with "new"
#   oldLinknames  lists versions whose dependencies use Go internals that the linker refuses since Go 1.23
#   earlierSums   are digests of its go.sum in earlier releases, needed to find add-on manifests in their bundles
graphs:
- name: kubernetes
  modules: [k8s.io/kubernetes]
  staging: true
  tags: &kubernetes-tags [selinux, notest, grpcnotrace] # as in upstream's hack/lib/golang.sh
  stamp: &stamp
    k8s.io/component-base/version.gitVersion: "{version}"
    k8s.io/component-base/version.gitMajor: "{major}"
    k8s.io/component-base/version.gitMinor: "{minor}"
    k8s.io/component-base/version.gitTreeState: clean
    k8s.io/component-base/version.buildDate: "2000-01-01T00:00:00Z"
    k8s.io/client-go/pkg/version.gitVersion: "{version}"
    k8s.io/client-go/pkg/version.gitMajor: "{major}"
    k8s.io/client-go/pkg/version.gitMinor: "{minor}"
    k8s.io/client-go/pkg/version.gitTreeState: clean
    k8s.io/client-go/pkg/version.buildDate: "2000-01-01T00:00:00Z"
  stampCheckout: &stampCheckout # {version} comes from "git describe", {commit} and {state} from the work tree or versions.yaml
    k8s.io/component-base/version.gitCommit: "{commit}"
    k8s.io/component-base/version.gitTreeState: "{state}"
    k8s.io/client-go/pkg/version.gitCommit: "{commit}"
    k8s.io/client-go/pkg/version.gitTreeState: "{state}"
  estimate: 330s
- name: e2e # separate, so that the node's binaries do not depend on ginkgo
  modules: [k8s.io/kubernetes]
  staging: true
  tags: *kubernetes-tags
  stamp: *stamp # without it, specs that require a version are skipped
  stampCheckout: *stampCheckout
  estimate: 30s
- name: etcd
  modules: [go.etcd.io/etcd/server/v3]
  stamp: {go.etcd.io/etcd/api/v3/version.GitSHA: "{version}"}
  estimate: 50s
- name: etcd-tools
  modules: [go.etcd.io/etcd/etcdctl/v3, go.etcd.io/etcd/etcdutl/v3]
  stamp: {go.etcd.io/etcd/api/v3/version.GitSHA: "{version}"}
  estimate: 20s
- name: containerd
  version: v2.4.4
  modules: [github.com/containerd/containerd/v2]
  own: [kluster-containerd] # loads images
  stamp: {github.com/containerd/containerd/v2/version.Version: "{version}"}
  estimate: 60s
- name: kluster-node # the in-node agent; built with kluster's go.mod
  version: v1.0.0
  kluster: true
  own: [kluster-node, kluster-oci]
  estimate: 20s
- name: runc
  version: v1.5.2
  modules: [github.com/opencontainers/runc]
  cgo: true
  tags: [seccomp, netgo, osusergo]
  static: true
  estimate: 60s
- name: gvisor
  version: v0.0.0-20260224225140-573d5e7127a8 # later versions need C binaries, and the latest also a newer Go
  modules: [gvisor.dev/gvisor]
  own: [containerd-shim-runsc-v1]
  differs: the shim starts without OOM protection on nodes that lack CAP_SYS_RESOURCE
  stamp: {gvisor.dev/gvisor/runsc/version.version: "{version}"}
  estimate: 150s
- name: docker
  version: &docker v28.5.2
  modules: [github.com/docker/docker]
  incompatible: true
  stamp: {github.com/docker/docker/dockerversion.Version: "{number}"}
  estimate: 100s
- name: docker-cli
  version: *docker
  modules: [github.com/docker/cli]
  incompatible: true
  stamp: {github.com/docker/cli/cli/version.Version: "{number}"}
  estimate: 40s
- name: cri-dockerd
  version: v0.4.3
  modules: [github.com/Mirantis/cri-dockerd]
  differs: has absolute streaming URLs and --pinned-images, like 0.4.8, which the module proxy does not serve
  corrections:
  # Without a base URL, the streaming server uses its own address, with a scheme.
  - {file: cmd/server.go, old: '&url.URL{Path: "/cri/"}', new: "(*url.URL)(nil)"}
  - file: config/options.go
    old: "AddFlags(fs *pflag.FlagSet) {"
    new: |
      AddFlags(fs *pflag.FlagSet) {
        fs.StringSliceVar(&PinnedRepositories, "pinned-images", nil, "Repositories whose images are reported as pinned.")
  - {file: config/options.go, old: "\n)\n", new: "\n)\n\nvar PinnedRepositories []string\n"}
  - {file: core/image.go, old: "import (", new: 'import ("slices"; "github.com/Mirantis/cri-dockerd/config"'}
  - file: core/image.go
    old: "tag == image"
    new: 'tag == image || slices.Contains(config.PinnedRepositories, tag[:max(0, strings.LastIndex(tag, ":"))])'
  stamp:
    github.com/Mirantis/cri-dockerd/cmd/version.Version: "{number}"
    github.com/Mirantis/cri-dockerd/cmd/version.GitCommit: "{version}"
  estimate: 90s
- name: cri-o
  version: &cri-o v1.36.1
  modules: &cri-o-modules [github.com/cri-o/cri-o]
  differs: built with the k8s.io modules of v0.36.0, because the module proxy does not serve k8s.io/cri-client v0.36.0-rc.0
  stamp: {github.com/cri-o/cri-o/internal/version.buildCommit: "{version}"} # its version is a constant
  replace: &cri-o-replace
    k8s.io/api: &cri-o-kubernetes v0.36.0
    k8s.io/apimachinery: *cri-o-kubernetes
    k8s.io/client-go: *cri-o-kubernetes
    k8s.io/component-base: *cri-o-kubernetes
    k8s.io/cri-api: *cri-o-kubernetes
    k8s.io/cri-client: *cri-o-kubernetes
    k8s.io/cri-streaming: *cri-o-kubernetes
    k8s.io/kubelet: *cri-o-kubernetes
    k8s.io/streaming: *cri-o-kubernetes
  cgo: true
  tags: [seccomp, containers_image_openpgp, exclude_graphdriver_btrfs, exclude_graphdriver_devicemapper]
  estimate: 200s
- name: kluster-images # built with CRI-O's modules, so that both use the same store format
  version: *cri-o
  modules: *cri-o-modules
  replace: *cri-o-replace
  own: [kluster-images]
  tags: [containers_image_openpgp, exclude_graphdriver_btrfs, exclude_graphdriver_devicemapper]
  estimate: 40s
- name: cni-plugins
  version: v1.9.1
  modules: [github.com/containernetworking/plugins]
  stamp: {github.com/containernetworking/plugins/pkg/utils/buildversion.BuildVersion: "{version}"}
  estimate: 10s
- name: cri-tools
  version: v1.36.0
  modules: [sigs.k8s.io/cri-tools]
  stamp: {sigs.k8s.io/cri-tools/pkg/version.Version: "{version}"}
  estimate: 30s
- name: critest # separate, so that crictl does not depend on ginkgo
  version: v1.37.0
  modules: [sigs.k8s.io/cri-tools]
  stamp: {sigs.k8s.io/cri-tools/pkg/version.Version: "{version}"}
  estimate: 40s
- name: distribution # serves the local registry and pull-through caches
  version: v3.1.2
  modules: [github.com/distribution/distribution/v3]
  own: [registry]
  differs: has only the filesystem storage driver, and shorter timeouts for upstream registries
  stamp: {github.com/distribution/distribution/v3/version.version: "{version}"}
  estimate: 60s
- name: coredns
  modules: [github.com/coredns/coredns]
  oldLinknames: [v1.8.6, v1.9.3]
  stamp: {github.com/coredns/coredns/coremain.GitCommit: "{version}"}
  estimate: 240s
- name: local-path-provisioner
  version: v0.0.37
  modules: [github.com/rancher/local-path-provisioner]
  stamp: {main.VERSION: "{version}"}
  estimate: 40s
- name: metrics-server
  version: v0.9.0
  modules: [sigs.k8s.io/metrics-server]
  earlierSums:
  - sha256:6a362faf53794c877680e5927e3d84dc4b41c6b5a40f91a0cca07783a8ef4d5f
  - sha256:65c5f936d2f37cd2c3c3845f8c714fd87c12302b59cd925b00ff9677af749bd2
  stamp: {k8s.io/client-go/pkg/version.gitVersion: "{version}"}
  estimate: 120s
- name: kwok
  version: v0.8.0
  modules: [sigs.k8s.io/kwok]
  earlierSums:
  - sha256:dc390c871a6f10f51893e6ff1b9c276c971b3d756ffc43ccdd0ac16e8021d92d
  estimate: 90s
- name: metallb
  version: v0.16.2
  modules: [go.universe.tf/metallb]
  stamp: {go.universe.tf/metallb/internal/version.gitCommit: "{version}"}
  estimate: 60s
- name: flannel
  version: v0.28.11
  modules: [github.com/flannel-io/flannel]
  earlierSums:
  - sha256:e544f256ef7a420d709d7ef16df80cda1737a80c3a7f67420d64ccb98e336e07
  own: [flanneld]
  differs: supports only VXLAN, nftables and four flags, because the module proxy does not serve Tencent Cloud's SDK
  stamp: {github.com/flannel-io/flannel/pkg/version.Version: "{version}"}
  estimate: 90s
- name: kluster-csi # a CSI driver; built with kluster's go.mod
  version: v1.0.0
  kluster: true
  own: [kluster-csi]
  replace:
    github.com/container-storage-interface/spec: v1.13.0 # for its tests
    k8s.io/kubelet: v0.37.3 # the latest version needs a newer Go
  estimate: 30s
- name: csi-provisioner
  version: v6.4.1
  modules: [github.com/kubernetes-csi/external-provisioner/v6]
  stamp: {main.version: "{version}"}
  estimate: 90s
- name: csi-resizer
  version: v2.3.1
  modules: [github.com/kubernetes-csi/external-resizer/v2]
  stamp: {main.version: "{version}"}
  estimate: 30s
- name: csi-snapshotter
  version: v8.7.1
  modules: [github.com/kubernetes-csi/external-snapshotter/v8]
  earlierSums:
  - sha256:0b41e19e72a95e14a0796e3df9b3e1fa4d862491f132ec970632d327c47edae7
  stamp: {main.version: "{version}"}
  estimate: 40s
- name: traefik # the newest version whose dependencies are all in the module proxy and checksum database
  version: v3.5.4
  modules: [github.com/traefik/traefik/v3]
  stamp: {github.com/traefik/traefik/v3/pkg/version.Version: "{number}"}
  estimate: 480s
- name: sample-apiserver # always from Kubernetes 1.29, because the spec tests an old API server
  version: v0.29.2
  modules: [k8s.io/sample-apiserver]
  estimate: 60s

# Components: binaries and other files. One with a "target" is installed at that path in the
# node, as part of "layer". The others are built only if a container image needs them.
#   shared    stores the file in a per-layer directory that nodes can share; the target is a symlink.
#             Used for large binaries, but not for CNI plugins, which pod networks overwrite
#   runtimes  lists the container runtimes that need the component (default: all). Such components
#             must be shared, because a node that switches runtimes receives their directories
#   extract   copies a file from a root; {triplet} is Debian's multiarch triplet
#   file      copies a file unchanged from the graph's first module
#   member    copies a file from the release archive, even in a source build
#   onDemand  includes the component only in node images that request it
components:
- {name: kube-apiserver, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-apiserver, release: kubernetes}
- {name: kube-controller-manager, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-controller-manager, release: kubernetes}
- {name: kube-scheduler, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-scheduler, release: kubernetes}
- {name: kube-proxy, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-proxy, release: kubernetes}
- {name: kubelet, graph: kubernetes, package: k8s.io/kubernetes/cmd/kubelet, release: kubernetes, target: /usr/bin/kubelet, layer: kubelet, shared: true}
- {name: kubeadm, graph: kubernetes, package: k8s.io/kubernetes/cmd/kubeadm, release: kubernetes, target: /usr/bin/kubeadm, layer: kubeadm, shared: true}
- {name: kubectl, graph: kubernetes, package: k8s.io/kubernetes/cmd/kubectl, release: kubernetes, target: /usr/bin/kubectl, layer: kubelet, shared: true}
- {name: agnhost, graph: kubernetes, package: k8s.io/kubernetes/test/images/agnhost}
- {name: pause, graph: kubernetes, c: build/pause/linux/pause.c, version: pause}
- {name: etcd, graph: etcd, package: go.etcd.io/etcd/server/v3, release: etcd}
- {name: etcdctl, graph: etcd-tools, package: go.etcd.io/etcd/etcdctl/v3, release: etcd}
- {name: etcdutl, graph: etcd-tools, package: go.etcd.io/etcd/etcdutl/v3, release: etcd}
- {name: containerd, graph: containerd, package: github.com/containerd/containerd/v2/cmd/containerd, release: containerd, target: /usr/local/bin/containerd, layer: containerd, shared: true, runtimes: &uses-containerd [containerd, cri-dockerd, dockershim]}
- {name: containerd-shim-runc-v2, graph: containerd, package: github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2, release: containerd, target: /usr/local/bin/containerd-shim-runc-v2, layer: containerd, shared: true, runtimes: *uses-containerd}
- {name: kluster-containerd, graph: containerd, own: kluster-containerd, target: /usr/local/bin/kluster-containerd, layer: containerd, shared: true, runtimes: [containerd]}
- {name: ctr, graph: containerd, package: github.com/containerd/containerd/v2/cmd/ctr, release: containerd, target: /usr/local/bin/ctr, layer: containerd, shared: true, runtimes: *uses-containerd}
- {name: kluster-node, graph: kluster-node, own: kluster-node, target: /usr/local/bin/kluster-node, layer: kluster-node, shared: true}
- {name: kluster-oci, graph: kluster-node, own: kluster-oci, target: /usr/local/sbin/kluster-oci, layer: kluster-node, shared: true}
- {name: runc, graph: runc, package: github.com/opencontainers/runc, release: runc, target: /usr/local/sbin/runc, layer: runc, shared: true}
- {name: dockerd, graph: docker, package: github.com/docker/docker/cmd/dockerd, release: docker, target: /usr/local/bin/dockerd, layer: docker, shared: true, runtimes: [cri-dockerd, dockershim]}
- {name: docker-proxy, graph: docker, package: github.com/docker/docker/cmd/docker-proxy, release: docker, target: /usr/local/bin/docker-proxy, layer: docker, shared: true, runtimes: [cri-dockerd, dockershim]}
- {name: docker, graph: docker-cli, package: github.com/docker/cli/cmd/docker, release: docker, target: /usr/local/bin/docker, layer: docker, shared: true, runtimes: [cri-dockerd, dockershim]}
- {name: cri-dockerd, graph: cri-dockerd, package: github.com/Mirantis/cri-dockerd, release: cri-dockerd, target: /usr/local/bin/cri-dockerd, layer: docker, shared: true, runtimes: [cri-dockerd]}
- {name: crio, graph: cri-o, package: github.com/cri-o/cri-o/cmd/crio, release: cri-o, target: /usr/local/bin/crio, layer: cri-o, shared: true, runtimes: [cri-o]}
- {name: kluster-images, graph: kluster-images, own: kluster-images, target: /usr/local/bin/kluster-images, layer: cri-o, shared: true, runtimes: [cri-o]}
- {name: pinns, graph: cri-o, c: pinns/src/, release: cri-o, target: /usr/local/bin/pinns, layer: cri-o, shared: true, runtimes: [cri-o]}
- {name: conmon, root: conmon, extract: usr/bin/conmon, target: /usr/bin/conmon, layer: conmon, shared: true, runtimes: [cri-o]}
- {name: libglib, root: conmon, extract: "usr/lib/{triplet}/libglib-2.0.so.0", target: "/usr/lib/{triplet}/libglib-2.0.so.0", layer: conmon, shared: true, runtimes: [cri-o]}
# A source build has Debian's crun, because crun cannot be compiled from a Go module.
- {name: crun, release: crun, root: crun, extract: usr/bin/crun, target: /usr/bin/crun, layer: crun, shared: true}
- {name: libyajl, root: crun, extract: "usr/lib/{triplet}/libyajl.so.2", target: "/usr/lib/{triplet}/libyajl.so.2", layer: crun, shared: true}
# Debian 13's nft, and the libraries that the node lacks or has in older versions. /usr/sbin/nft runs it.
- &nft {name: nft, root: nftables, extract: usr/sbin/nft, target: /usr/local/lib/nft/nft, layer: nftables}
- {<<: *nft, name: nft-loader, extract: usr/bin/ld.so, target: /usr/local/lib/nft/ld.so}
- {<<: *nft, name: nft-libc, extract: "usr/lib/{triplet}/libc.so.6", target: /usr/local/lib/nft/libc.so.6}
- {<<: *nft, name: nft-libedit, extract: "usr/lib/{triplet}/libedit.so.2", target: /usr/local/lib/nft/libedit.so.2}
- {<<: *nft, name: nft-libjansson, extract: "usr/lib/{triplet}/libjansson.so.4", target: /usr/local/lib/nft/libjansson.so.4}
- {<<: *nft, name: nft-libnftables, extract: "usr/lib/{triplet}/libnftables.so.1", target: /usr/local/lib/nft/libnftables.so.1}
- {<<: *nft, name: nft-libnftnl, extract: "usr/lib/{triplet}/libnftnl.so.11", target: /usr/local/lib/nft/libnftnl.so.11}
- {name: runsc, graph: gvisor, package: gvisor.dev/gvisor/runsc, release: gvisor, target: /usr/local/sbin/runsc, layer: runsc, shared: true, onDemand: true}
- {name: containerd-shim-runsc-v1, graph: gvisor, own: containerd-shim-runsc-v1, release: gvisor, target: /usr/local/bin/containerd-shim-runsc-v1, layer: runsc, shared: true, onDemand: true}
- &kata {name: kata, release: kata, member: opt/kata/bin/containerd-shim-kata-v2, target: /usr/local/bin/containerd-shim-kata-v2, layer: kata, shared: true, onDemand: true}
# Upstream's configuration for Cloud Hypervisor, and the files that it references.
- {<<: *kata, name: kata-configuration, member: opt/kata/share/defaults/kata-containers/configuration-clh.toml, target: /etc/kata-containers/configuration.toml, shared: false}
- {<<: *kata, name: cloud-hypervisor, member: opt/kata/bin/cloud-hypervisor, target: /opt/kata/bin/cloud-hypervisor}
- {<<: *kata, name: virtiofsd, member: opt/kata/libexec/virtiofsd, target: /opt/kata/libexec/virtiofsd}
- {<<: *kata, name: kata-kernel, member: opt/kata/share/kata-containers/vmlinux.container, target: /opt/kata/share/kata-containers/vmlinux.container}
- {<<: *kata, name: kata-guest, member: opt/kata/share/kata-containers/kata-containers.img, target: /opt/kata/share/kata-containers/kata-containers.img}
- {name: crictl, graph: cri-tools, package: sigs.k8s.io/cri-tools/cmd/crictl, release: cri-tools, target: /usr/local/bin/crictl, layer: crictl}
- {name: registry, graph: distribution, own: registry, release: distribution, target: /usr/local/bin/registry, layer: registry, onDemand: true}
- {name: nginx, root: balancer-nginx, extract: usr/sbin/nginx, target: /usr/sbin/nginx, layer: nginx, onDemand: true}
- {name: nginx-stream, root: balancer-nginx, extract: usr/lib/nginx/modules/ngx_stream_module.so, target: /usr/lib/nginx/modules/ngx_stream_module.so, layer: nginx, onDemand: true}
- &keepalived {name: keepalived, root: keepalived, extract: usr/sbin/keepalived, target: /usr/sbin/keepalived, layer: keepalived, onDemand: true}
# Additional libraries that keepalived needs. Debian builds it with SNMP and D-Bus support.
- {<<: *keepalived, name: keepalived-libnl, extract: "lib/{triplet}/libnl-3.so.200", target: "/usr/lib/{triplet}/libnl-3.so.200"}
- {<<: *keepalived, name: keepalived-libnl-genl, extract: "lib/{triplet}/libnl-genl-3.so.200", target: "/usr/lib/{triplet}/libnl-genl-3.so.200"}
- {<<: *keepalived, name: keepalived-libglib, extract: "usr/lib/{triplet}/libglib-2.0.so.0", target: "/usr/lib/{triplet}/libglib-2.0.so.0"}
- {<<: *keepalived, name: keepalived-libgio, extract: "usr/lib/{triplet}/libgio-2.0.so.0", target: "/usr/lib/{triplet}/libgio-2.0.so.0"}
- {<<: *keepalived, name: keepalived-libgmodule, extract: "usr/lib/{triplet}/libgmodule-2.0.so.0", target: "/usr/lib/{triplet}/libgmodule-2.0.so.0"}
- {<<: *keepalived, name: keepalived-libgobject, extract: "usr/lib/{triplet}/libgobject-2.0.so.0", target: "/usr/lib/{triplet}/libgobject-2.0.so.0"}
- {<<: *keepalived, name: keepalived-libnetsnmp, extract: "usr/lib/{triplet}/libnetsnmp.so.40", target: "/usr/lib/{triplet}/libnetsnmp.so.40"}
- {<<: *keepalived, name: keepalived-libnetsnmpagent, extract: "usr/lib/{triplet}/libnetsnmpagent.so.40", target: "/usr/lib/{triplet}/libnetsnmpagent.so.40"}
- {<<: *keepalived, name: keepalived-libnetsnmpmibs, extract: "usr/lib/{triplet}/libnetsnmpmibs.so.40", target: "/usr/lib/{triplet}/libnetsnmpmibs.so.40"}
- {<<: *keepalived, name: keepalived-libpci, extract: "usr/lib/{triplet}/libpci.so.3", target: "/usr/lib/{triplet}/libpci.so.3"}
- {<<: *keepalived, name: keepalived-libperl, extract: "usr/lib/{triplet}/libperl.so.5.36", target: "/usr/lib/{triplet}/libperl.so.5.36"}
- {<<: *keepalived, name: keepalived-libsensors, extract: "usr/lib/{triplet}/libsensors.so.5", target: "/usr/lib/{triplet}/libsensors.so.5"}
- {<<: *keepalived, name: keepalived-libwrap, extract: "usr/lib/{triplet}/libwrap.so.0", target: "/usr/lib/{triplet}/libwrap.so.0"}
- {name: bridge, graph: cni-plugins, package: github.com/containernetworking/plugins/plugins/main/bridge, release: cni-plugins, target: /opt/cni/bin/bridge, layer: cni}
- {name: host-local, graph: cni-plugins, package: github.com/containernetworking/plugins/plugins/ipam/host-local, release: cni-plugins, target: /opt/cni/bin/host-local, layer: cni}
- {name: loopback, graph: cni-plugins, package: github.com/containernetworking/plugins/plugins/main/loopback, release: cni-plugins, target: /opt/cni/bin/loopback, layer: cni}
- {name: portmap, graph: cni-plugins, package: github.com/containernetworking/plugins/plugins/meta/portmap, release: cni-plugins, target: /opt/cni/bin/portmap, layer: cni}
- {name: ptp, graph: cni-plugins, package: github.com/containernetworking/plugins/plugins/main/ptp, release: cni-plugins, target: /opt/cni/bin/ptp, layer: cni}
- {name: coredns, graph: coredns, package: github.com/coredns/coredns, release: coredns}
- {name: local-path-provisioner, graph: local-path-provisioner, package: github.com/rancher/local-path-provisioner}
- {name: metrics-server, graph: metrics-server, package: sigs.k8s.io/metrics-server/cmd/metrics-server}
- {name: metallb-controller, graph: metallb, package: go.universe.tf/metallb/controller}
- {name: metallb-speaker, graph: metallb, package: go.universe.tf/metallb/speaker}
- {name: metallb-cp-tool, graph: metallb, package: go.universe.tf/metallb/frr-tools/cp-tool}
- {name: metallb-frr-metrics, graph: metallb, package: go.universe.tf/metallb/frr-tools/metrics}
- {name: metallb-manifests, graph: metallb, file: config/manifests/metallb-native.yaml, target: /usr/local/share/kluster/metallb/metallb.yaml, layer: manifests}
- {name: traefik, graph: traefik, package: github.com/traefik/traefik/v3/cmd/traefik}
- {name: kwok, graph: kwok, package: sigs.k8s.io/kwok/cmd/kwok}
- {name: flanneld, graph: flannel, own: flanneld}
- {name: kluster-csi, graph: kluster-csi, own: kluster-csi}
- {name: csi-provisioner, graph: csi-provisioner, package: github.com/kubernetes-csi/external-provisioner/v6/cmd/csi-provisioner}
- {name: csi-resizer, graph: csi-resizer, package: github.com/kubernetes-csi/external-resizer/v2/cmd/csi-resizer}
- {name: csi-snapshotter, graph: csi-snapshotter, package: github.com/kubernetes-csi/external-snapshotter/v8/cmd/csi-snapshotter}
- {name: snapshot-controller, graph: csi-snapshotter, package: github.com/kubernetes-csi/external-snapshotter/v8/cmd/snapshot-controller}
- {name: nonewprivs, graph: e2e, package: k8s.io/kubernetes/test/images/nonewprivs}
- {name: regression-issue-74839, graph: e2e, package: k8s.io/kubernetes/test/images/regression-issue-74839}
- {name: sample-apiserver, graph: sample-apiserver, package: k8s.io/sample-apiserver}

# Files that an e2e run needs on the host: the test binary of package "test", the list of
# conformance specs, and other binaries of the same graph. "downloads" replace the first two
# when the suite comes from upstream's release. Those need "glibc" (the loader, then the
# libraries), which kluster supplies if the host has another C library.
suite:
  graph: e2e
  test: k8s.io/kubernetes/test/e2e
  specs: test/conformance/testdata/conformance.yaml
  estimate: 240s
  programs:
  - &ginkgo {name: ginkgo, graph: e2e, package: github.com/onsi/ginkgo/v2/ginkgo, release: kubernetes-test}
  - {name: kubectl, graph: e2e, package: k8s.io/kubernetes/cmd/kubectl, release: kubernetes}
  downloads:
  - {name: e2e.test, graph: e2e, release: kubernetes-test}
  - {name: conformance.yaml, graph: e2e, release: kubernetes-src}
  glibc:
  - {name: ld.so, root: glibc, extract: usr/bin/ld.so}
  - {name: libc.so.6, root: glibc, extract: "usr/lib/{triplet}/libc.so.6"}
  - {name: libdl.so.2, root: glibc, extract: "usr/lib/{triplet}/libdl.so.2"}
  - {name: libpthread.so.0, root: glibc, extract: "usr/lib/{triplet}/libpthread.so.0"}
  - {name: libresolv.so.2, root: glibc, extract: "usr/lib/{triplet}/libresolv.so.2"}

# Files of the node suite, which runs inside a node.
nodeSuite:
  graph: e2e
  test: k8s.io/kubernetes/test/e2e_node
  estimate: 240s
  programs: [*ginkgo]
  downloads:
  - {name: e2e_node.test, graph: e2e, release: kubernetes-test}

# Root file systems made of Debian packages. apt installs them in a container of "base", or
# mmdebstrap on the host if that image is not available. "extract" only unpacks the packages.
base: docker.io/library/debian:bookworm-slim
roots:
- name: node
  suite: bookworm
  variant: minbase
  packages: [systemd, systemd-sysv, dbus, libseccomp2, iptables, conntrack, ebtables, ipset, iproute2, ethtool, jq, socat,
    kmod, mount, util-linux, ca-certificates, haproxy, curl, bash, procps, hostname, iputils-ping, tzdata,
    e2fsprogs, fuse-overlayfs, nfs-common, open-iscsi, pigz] # as in kind's nodes
  # Their services are installed but not enabled, as in kind's nodes.
  without: etc/systemd/system/[^/]+\.wants/(rpcbind|nfs-client|iscsid|open-iscsi)\..+|etc/rc.\.d/S..(rpcbind|nfs-common|iscsid|open-iscsi)
  estimate: 60s
- name: nftables # Debian 12's nft crashes if nft 1.1.2 or later has created a set in the node
  suite: trixie
  variant: extract
  packages: [nftables, libnftables1, libnftnl11, libedit2, libjansson4, libc6, libc-bin]
  estimate: 5s
- name: glibc
  suite: trixie
  variant: extract
  packages: [libc6, libc-bin]
  estimate: 5s
- name: crun
  suite: bookworm
  variant: extract
  packages: [crun, libyajl2]
  estimate: 5s
- name: conmon
  suite: bookworm
  variant: extract
  packages: [conmon, libglib2.0-0]
  estimate: 5s
- name: balancer-nginx # its libraries are already installed for haproxy
  suite: bookworm
  variant: extract
  packages: [nginx, libnginx-mod-stream]
  estimate: 5s
- name: keepalived
  suite: bookworm
  variant: extract
  packages: [keepalived, libglib2.0-0, libnl-3-200, libnl-genl-3-200, libpci3, libperl5.36, libsensors5, libsnmp40, libwrap0]
  estimate: 10s
- name: builder
  suite: bookworm
  variant: extract # gcc runs without being configured
  packages: [gcc, libc6-dev, libseccomp-dev, pkg-config, dash, coreutils, mount]
  estimate: 20s
- name: tools
  suite: bookworm
  variant: minbase
  packages: [iptables, nftables, conntrack, ipset, kmod, bash, bind9-dnsutils, curl, netcat-openbsd, iproute2, util-linux, procps,
    ca-certificates, iputils-ping, iperf]
  # Omit the package manager, which containers of these images never use.
  without: (etc/apt|usr/lib/(apt|dpkg)|usr/lib/[^/]+/perl-base|usr/share/(perl5|zoneinfo|keyrings)|var/lib/dpkg)/.+|usr/bin/(apt|dpkg|gpgv|perl).*|usr/lib/[^/]+/libapt-.+
  estimate: 50s
- name: busybox
  suite: trixie # for the version that upstream uses
  variant: extract
  packages: [busybox-static, bash-static]
  estimate: 5s
- name: nginx
  suite: bookworm
  variant: extract
  packages: [nginx]
  estimate: 5s
- name: shell # not busybox-static, whose shell ignores PATH for built-in applets
  suite: bookworm
  variant: extract
  packages: [busybox]
  estimate: 5s
- name: httpd
  suite: bookworm
  variant: extract
  packages: [apache2-bin, libapr1, libaprutil1, libexpat1]
  estimate: 5s

# Container images preloaded into the node image. Each is pulled from upstream by its "ref",
# unless it is kluster's "own". Most other fields describe the stand-in that a source build creates.
#   conformance  marks images that the Kubernetes conformance tests use: "also" is in every node image,
#                "only" just in conformance node images, and "built" in those and in source builds.
#                It is skipped for versions that define no tag for it
#   otherSpecs   not preloaded; loaded for runs with Kubernetes specs outside conformance
#   standIn      describes how the stand-in differs from upstream's image; required for test images
#   pulled       a test pulls the image even if the node has it, so a registry must serve it
#   mounted      a test mounts the image as a volume
#   onDemand     not preloaded; loaded with an add-on (addons.yaml)
images:
- ref: registry.k8s.io/kube-apiserver:{kubernetes}
  files: [{component: kube-apiserver, path: /usr/local/bin/kube-apiserver}]
  entrypoint: [/usr/local/bin/kube-apiserver]
- ref: registry.k8s.io/kube-controller-manager:{kubernetes}
  files: [{component: kube-controller-manager, path: /usr/local/bin/kube-controller-manager}]
  entrypoint: [/usr/local/bin/kube-controller-manager]
- ref: registry.k8s.io/kube-scheduler:{kubernetes}
  files: [{component: kube-scheduler, path: /usr/local/bin/kube-scheduler}]
  entrypoint: [/usr/local/bin/kube-scheduler]
- ref: registry.k8s.io/kube-proxy:{kubernetes}
  root: tools
  files:
  - {component: kube-proxy, path: /usr/local/bin/kube-proxy}
  - path: /usr/local/sbin/iptables
    mode: 0o755
    text: |
      #!/bin/sh
      # Use the node's iptables backend (legacy or nft), which has the kubelet's hint chain.
      # kube-proxy runs iptables dozens of times, so replace this wrapper with a link if possible.
      kind=nft names=/proc/net/ip_tables_names
      [ ! -r $names ] || while read -r table; do
        if [ "$table" = mangle ] && iptables-legacy-save -t mangle | grep -q KUBE-IPTABLES-HINT; then
          kind=legacy
        fi
      done <$names
      ln -sf "/usr/sbin/xtables-$kind-multi" /usr/local/sbin/iptables 2>/dev/null
      exec "xtables-$kind-multi" "${0##*/}" "$@"
  links:
  - target: iptables
    paths: [/usr/local/sbin/iptables-save, /usr/local/sbin/iptables-restore, /usr/local/sbin/ip6tables,
      /usr/local/sbin/ip6tables-save, /usr/local/sbin/ip6tables-restore]
  entrypoint: [/usr/local/bin/kube-proxy]
- ref: registry.k8s.io/etcd:{etcd}-0
  files:
  - {component: etcd, path: /usr/local/bin/etcd}
  - {component: etcdctl, path: /usr/local/bin/etcdctl}
  - {component: etcdutl, path: /usr/local/bin/etcdutl}
  dirs: [/var/etcd, /var/lib/etcd]
  cmd: [/usr/local/bin/etcd]
  conformance: also
  standIn: etcd, etcdctl and etcdutl of the same version in an otherwise empty image
- ref: registry.k8s.io/coredns/coredns:v{coredns}
  files: [{component: coredns, path: /coredns, netBindService: true}]
  user: nonroot:nonroot
  entrypoint: [/coredns]
- ref: registry.k8s.io/pause:{pause}
  files: [{component: pause, path: /pause}]
  user: "65535:65535"
  entrypoint: [/pause]
  conformance: also
  standIn: pause compiled from Kubernetes' source with Debian's compiler
- ref: docker.io/rancher/local-path-provisioner:v{local-path-provisioner}
  files: [{component: local-path-provisioner, path: /usr/bin/local-path-provisioner}]
  entrypoint: [/usr/bin/local-path-provisioner]
- ref: registry.k8s.io/metrics-server/metrics-server:v{metrics-server}
  onDemand: true
  files: [{component: metrics-server, path: /metrics-server}]
  user: "65534"
  entrypoint: [/metrics-server]
- ref: registry.k8s.io/kwok/kwok:v{kwok}
  onDemand: true
  files: [{component: kwok, path: /usr/local/bin/kwok}]
  user: "65534"
  entrypoint: [/usr/local/bin/kwok]
- ref: quay.io/metallb/controller:v{metallb}
  files: [{component: metallb-controller, path: /controller}]
  entrypoint: [/controller]
- ref: quay.io/metallb/speaker:v{metallb}
  files: # the same as in upstream's image, because a user's own MetalLB of this version gets this image too
  - {component: metallb-speaker, path: /speaker}
  - {component: metallb-cp-tool, path: /cp-tool}
  - {component: metallb-frr-metrics, path: /frr-metrics}
  - {graph: metallb, file: frr-tools/reloader/frr-reloader.sh, path: /frr-reloader.sh, mode: 0o755}
  entrypoint: [/speaker]
- ref: docker.io/library/traefik:v{traefik}
  onDemand: true
  files: [{component: traefik, path: /usr/local/bin/traefik}]
  entrypoint: [/usr/local/bin/traefik]
- ref: ghcr.io/flannel-io/flannel:v{flannel}
  onDemand: true
  root: tools # flanneld calls nft; nodes have these layers for kube-proxy
  files: [{component: flanneld, path: /opt/bin/flanneld}]
  entrypoint: [/opt/bin/flanneld]
- {ref: "quay.io/calico/cni:v3.32.1", onDemand: true, pullOnly: true} # Calico's modules are not served
- {ref: "quay.io/calico/node:v3.32.1", onDemand: true, pullOnly: true}
- {ref: "quay.io/calico/kube-controllers:v3.32.1", onDemand: true, pullOnly: true}
- ref: ghcr.io/kluster-project/kluster-csi:v{kluster-csi}
  own: true
  onDemand: true
  root: tools # for cp; nodes have these layers for kube-proxy
  files: [{component: kluster-csi, path: /kluster-csi}]
  entrypoint: [/kluster-csi]
- ref: registry.k8s.io/sig-storage/csi-provisioner:v{csi-provisioner}
  onDemand: true
  files: [{component: csi-provisioner, path: /csi-provisioner}]
  entrypoint: [/csi-provisioner]
- ref: registry.k8s.io/sig-storage/csi-resizer:v{csi-resizer}
  onDemand: true
  files: [{component: csi-resizer, path: /csi-resizer}]
  entrypoint: [/csi-resizer]
- ref: registry.k8s.io/sig-storage/csi-snapshotter:v{csi-snapshotter}
  onDemand: true
  files: [{component: csi-snapshotter, path: /csi-snapshotter}]
  entrypoint: [/csi-snapshotter]
- ref: registry.k8s.io/sig-storage/snapshot-controller:v{csi-snapshotter}
  onDemand: true
  files: [{component: snapshot-controller, path: /snapshot-controller}]
  entrypoint: [/snapshot-controller]
- ref: registry.k8s.io/e2e-test-images/busybox:{busybox}
  root: busybox
  extract:
  - {from: usr/bin/busybox, path: /bin/busybox}
  - {from: usr/bin/bash-static, path: /bin/bash-static}
  files:
  # Some specs expect "sh -c env" to print variables with "-" or "." in their names, which needs
  # bash here. Other specs match ash's exact error messages.
  - path: /bin/sh
    mode: 0o755
    text: |
      #!/bin/bash-static
      # Debian's ash drops variables with "-" or "." in their names, so use bash if any are set.
      while IFS= read -r -d '' variable; do
        case ${variable%%=*} in
        [0-9]* | *[!A-Za-z0-9_]*) exec -a "$0" /bin/bash-static --posix "$@" ;;
        esac
      done < /proc/self/environ
      exec -a "$0" /bin/ash "$@"
  # Debian's busybox lacks nmeter, which the node suite's lifecycle specs use as a clock.
  - path: /bin/nmeter
    mode: 0o755
    text: &nmeter |
      #!/bin/bash-static
      if [ "$*" != '-d0 %3t' ]; then
        echo "nmeter: this stand-in supports only: -d0 %3t" >&2
        exit 1
      fi
      now=$EPOCHREALTIME
      printf '%(%T)T.%.3s\n' "${now%.*}" "${now#*.}"
  dirs: [/root, /home, /var, /usr/bin, /usr/sbin, /sbin, /proc, /sys, /dev]
  links:
  - target: busybox
    paths: [
      "/bin/[", "/bin/[[", /bin/acpid, /bin/adjtimex, /bin/ar, /bin/arch, /bin/arp, /bin/arping, /bin/ascii, /bin/ash,
      /bin/awk, /bin/base64, /bin/basename, /bin/bc, /bin/blkdiscard, /bin/blockdev, /bin/brctl, /bin/bunzip2,
      /bin/bzcat, /bin/bzip2, /bin/cal, /bin/cat, /bin/chgrp, /bin/chmod, /bin/chown, /bin/chroot, /bin/chvt,
      /bin/clear, /bin/cmp, /bin/cp, /bin/cpio, /bin/crc32, /bin/crond, /bin/crontab, /bin/cttyhack, /bin/cut,
      /bin/date, /bin/dc, /bin/dd, /bin/deallocvt, /bin/depmod, /bin/devmem, /bin/df, /bin/diff, /bin/dirname,
      /bin/dmesg, /bin/dnsdomainname, /bin/dos2unix, /bin/du, /bin/dumpkmap, /bin/dumpleases, /bin/echo, /bin/ed,
      /bin/egrep, /bin/env, /bin/expand, /bin/expr, /bin/factor, /bin/fallocate, /bin/false, /bin/fatattr, /bin/fdisk,
      /bin/fgrep, /bin/find, /bin/findfs, /bin/fold, /bin/free, /bin/freeramdisk, /bin/fsfreeze, /bin/fstrim,
      /bin/ftpget, /bin/ftpput, /bin/getfattr, /bin/getopt, /bin/getty, /bin/grep, /bin/groups, /bin/gunzip, /bin/gzip,
      /bin/halt, /bin/head, /bin/hexdump, /bin/hostid, /bin/hostname, /bin/httpd, /bin/hwclock, /bin/i2cdetect,
      /bin/i2cdump, /bin/i2cget, /bin/i2cset, /bin/i2ctransfer, /bin/id, /bin/ifconfig, /bin/ifdown, /bin/ifup,
      /bin/init, /bin/insmod, /bin/install, /bin/ionice, /bin/ip, /bin/ipcalc, /bin/kill, /bin/killall, /bin/klogd,
      /bin/last, /bin/less, /bin/link, /bin/linux32, /bin/linux64, /bin/ln, /bin/loadfont, /bin/loadkmap, /bin/logger,
      /bin/login, /bin/logname, /bin/logread, /bin/losetup, /bin/ls, /bin/lsmod, /bin/lsscsi, /bin/lzcat, /bin/lzma,
      /bin/lzop, /bin/md5sum, /bin/mdev, /bin/microcom, /bin/mim, /bin/mkdir, /bin/mkdosfs, /bin/mke2fs, /bin/mkfifo,
      /bin/mknod, /bin/mkpasswd, /bin/mkswap, /bin/mktemp, /bin/modinfo, /bin/modprobe, /bin/more, /bin/mount, /bin/mt,
      /bin/mv, /bin/nameif, /bin/nbd-client, /bin/nc, /bin/netstat, /bin/nl, /bin/nologin, /bin/nproc, /bin/nsenter,
      /bin/nslookup, /bin/nuke, /bin/od, /bin/openvt, /bin/partprobe, /bin/passwd, /bin/paste, /bin/patch, /bin/pidof,
      /bin/ping, /bin/ping6, "/bin/pivot_root", /bin/poweroff, /bin/printf, /bin/ps, /bin/pwd, /bin/rdate,
      /bin/readlink, /bin/realpath, /bin/reboot, /bin/renice, /bin/reset, /bin/resume, /bin/rev, /bin/rm, /bin/rmdir,
      /bin/rmmod, /bin/route, /bin/rpm2cpio, /bin/run-init, /bin/run-parts, /bin/sed, /bin/seq, /bin/setkeycodes,
      /bin/setpriv, /bin/setsid, /bin/sha1sum, /bin/sha256sum, /bin/sha3sum, /bin/sha512sum, /bin/shred,
      /bin/shuf, /bin/sleep, /bin/sort, "/bin/ssl_client", /bin/start-stop-daemon, /bin/stat, /bin/strings, /bin/stty,
      /bin/su, /bin/sulogin, /bin/svc, /bin/svok, /bin/swapoff, /bin/swapon, "/bin/switch_root", /bin/sync, /bin/sysctl,
      /bin/syslogd, /bin/tac, /bin/tail, /bin/tar, /bin/taskset, /bin/tc, /bin/tee, /bin/telnet, /bin/telnetd,
      /bin/test, /bin/tftp, /bin/time, /bin/timeout, /bin/top, /bin/touch, /bin/tr, /bin/traceroute, /bin/traceroute6,
      /bin/true, /bin/truncate, /bin/ts, /bin/tty, /bin/tunctl, /bin/ubirename, /bin/udhcpc, /bin/udhcpc6, /bin/udhcpd,
      /bin/uevent, /bin/umount, /bin/uname, /bin/uncompress, /bin/unexpand, /bin/uniq, /bin/unix2dos, /bin/unlink,
      /bin/unlzma, /bin/unshare, /bin/unxz, /bin/unzip, /bin/uptime, /bin/usleep, /bin/uudecode, /bin/uuencode,
      /bin/vconfig, /bin/vi, /bin/w, /bin/watch, /bin/watchdog, /bin/wc, /bin/wget, /bin/which, /bin/who, /bin/whoami,
      /bin/xargs, /bin/xxd, /bin/xz, /bin/xzcat, /bin/yes, /bin/zcat]
  cmd: [sh]
  conformance: also
  pulledSince: v1.37 # by the node suite
  standIn: Debian 13's busybox-static with a link for every applet; sh runs bash if the environment has variable names that Debian's ash would drop; nmeter only prints the time
- ref: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  root: tools
  conformance: built
  pulledSince: v1.37 # by the pod certificate specs
  standIn: agnhost on Debian 12 instead of Alpine, so glibc resolves names instead of musl
  files:
  - {component: agnhost, path: /agnhost}
  - {graph: kubernetes, file: test/images/agnhost/porter/localhost.crt, path: /localhost.crt}
  - {graph: kubernetes, file: test/images/agnhost/porter/localhost.key, path: /localhost.key}
  - {path: /usr/local/bin/nmeter, mode: 0o755, text: *nmeter}
  dirs: [/uploads, /home/user-defined-in-image]
  append:
  - {path: etc/passwd, text: "user-defined-in-image:x:1000:1000::/home/user-defined-in-image:/bin/sh\n"}
  - {path: etc/group, text: "user-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n"}
  # Specs also use Alpine's shell, which has "[[", and other commands of its busybox.
  extract:
  - {root: shell, from: bin/busybox, path: /usr/bin/ash}
  - {root: busybox, from: usr/bin/busybox, path: /usr/local/bin/busybox} # Debian 12's crashes on "wget -T"
  links:
  - {target: ash, paths: [/usr/bin/sh]}
  - {target: bash, paths: [/usr/bin/bash-static]} # for nmeter
  - {target: agnhost, paths: [/agnhost-2]}
  - target: busybox
    paths: [/usr/local/bin/arp, /usr/local/bin/arping, /usr/local/bin/hexdump, /usr/local/bin/ifconfig, /usr/local/bin/killall,
      /usr/local/bin/netstat, /usr/local/bin/route, /usr/local/bin/traceroute, /usr/local/bin/wget]
  entrypoint: [/agnhost]
  cmd: [pause]
- ref: registry.k8s.io/e2e-test-images/agnhost:{agnhost-previous}
  conformance: only
  standIn: the newer agnhost tagged as the older version, with a label that distinguishes it
  from: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  labels: {io.kluster.image: previous} # changes the image ID, because specs check which of the two a container runs
- ref: registry.k8s.io/e2e-test-images/nautilus:{nautilus}
  conformance: only
  standIn: upstream's files and agnhost in an otherwise empty image
  files:
  - {component: agnhost, path: /agnhost}
  - {graph: kubernetes, file: test/images/nautilus/html/data.json, path: /data.json}
  - {graph: kubernetes, file: test/images/nautilus/html/nautilus.jpg, path: /nautilus.jpg}
  entrypoint: [/agnhost]
  cmd: [test-webserver]
- ref: registry.k8s.io/e2e-test-images/kitten:{kitten}
  conformance: only
  pulled: true
  mounted: true # by the image volume spec
  standIn: upstream's files on top of the nautilus stand-in; its os-release says Alpine Linux, as the spec expects
  from: registry.k8s.io/e2e-test-images/nautilus:{nautilus} # upstream's two images share their base layers too
  files:
  - {graph: kubernetes, file: test/images/kitten/html/data.json, path: /data.json}
  - {graph: kubernetes, file: test/images/kitten/html/kitten.jpg, path: /kitten.jpg}
  - path: /etc/os-release
    text: |
      NAME="Alpine Linux"
      ID=kluster-stand-in
      PRETTY_NAME="Alpine Linux is what a spec looks for; this is kluster's stand-in for that image"
- ref: registry.k8s.io/e2e-test-images/httpd:{httpd}
  conformance: only
  standIn: Debian 12's Apache httpd with three of its modules instead of httpd 2.4.38
  root: tools
  extract: &httpd-binaries
  - {root: httpd, from: usr/sbin/apache2, path: /usr/local/bin/httpd}
  - {root: httpd, from: usr/lib/apache2/modules/mod_authz_core.so, path: /usr/local/apache2/modules/mod_authz_core.so}
  - {root: httpd, from: usr/lib/apache2/modules/mod_dir.so, path: /usr/local/apache2/modules/mod_dir.so}
  - {root: httpd, from: usr/lib/apache2/modules/mod_mpm_event.so, path: /usr/local/apache2/modules/mod_mpm_event.so}
  - {root: httpd, from: "usr/lib/{triplet}/libapr-1.so.0", path: "/usr/lib/{triplet}/libapr-1.so.0"}
  - {root: httpd, from: "usr/lib/{triplet}/libaprutil-1.so.0", path: "/usr/lib/{triplet}/libaprutil-1.so.0"}
  - {root: httpd, from: "lib/{triplet}/libexpat.so.1", path: "/usr/lib/{triplet}/libexpat.so.1"}
  files: &httpd-files
  - path: /usr/local/apache2/htdocs/index.html
    text: "<html><body><h1>It works!</h1></body></html>\n"
  - path: /usr/local/apache2/conf/httpd.conf
    text: |
      ServerRoot /usr/local/apache2
      ServerName localhost
      Listen 80
      PidFile /tmp/httpd.pid
      DefaultRuntimeDir /tmp
      LoadModule mpm_event_module modules/mod_mpm_event.so
      LoadModule authz_core_module modules/mod_authz_core.so
      LoadModule dir_module modules/mod_dir.so
      User www-data
      Group www-data
      DocumentRoot /usr/local/apache2/htdocs
      ErrorLog /dev/stderr
  cmd: &httpd-command [httpd, -D, FOREGROUND, -f, /usr/local/apache2/conf/httpd.conf]
- ref: registry.k8s.io/e2e-test-images/httpd:{httpd-new}
  conformance: only
  standIn: the stand-in for the older httpd, with a label that distinguishes it
  from: registry.k8s.io/e2e-test-images/httpd:{httpd}
  labels: {io.kluster.image: new}
- ref: registry.k8s.io/etcd:{etcd-in-specs}-0 # if the specs use another version than kubeadm
  conformance: only
  standIn: the stand-in for the cluster's etcd, which is a later patch release
  from: registry.k8s.io/etcd:{etcd}-0
- ref: registry.k8s.io/e2e-test-images/nginx:{nginx}
  conformance: only
  standIn: Debian 12's nginx instead of nginx 1.15
  root: tools
  extract: [{root: nginx, from: usr/sbin/nginx, path: /usr/sbin/nginx}]
  dirs: [/var/lib/nginx, /var/log/nginx, /usr/share/nginx/html]
  files:
  - path: /usr/share/nginx/html/index.html
    text: "Welcome to nginx!\n"
  - path: /etc/nginx/nginx.conf
    text: |
      daemon off;
      pid /tmp/nginx.pid;
      error_log stderr;
      events {}
      http {
        access_log off;
        server {
          listen 80;
          root /usr/share/nginx/html;
        }
      }
  entrypoint: [/usr/sbin/nginx]
- ref: registry.k8s.io/e2e-test-images/{dns-testing}
  conformance: only
  standIn: Debian 12 with its DNS tools, and without CoreDNS
  root: tools
  cmd: [bash]
- ref: registry.k8s.io/e2e-test-images/nonewprivs:{nonewprivs}
  conformance: only
  standIn: upstream's binary, setuid root, in an otherwise empty image
  files: [{component: nonewprivs, path: /usr/local/bin/nnp, mode: 0o4755}]
  cmd: [nnp]
- ref: registry.k8s.io/e2e-test-images/sample-apiserver:{sample-apiserver-image}
  conformance: only
  standIn: the published sample-apiserver v0.29.2, compiled with a newer Go, in an otherwise empty image
  files: [{component: sample-apiserver, path: /sample-apiserver}]
  entrypoint: [/sample-apiserver]
- ref: registry.k8s.io/e2e-test-images/nginx:{nginx-new}
  otherSpecs: true
  standIn: the stand-in for the older nginx, with a label that distinguishes it
  from: registry.k8s.io/e2e-test-images/nginx:{nginx}
  labels: {io.kluster.image: new}
- ref: registry.k8s.io/e2e-test-images/nonroot:{nonroot}
  otherSpecs: true
  standIn: Debian 12 with network tools, and upstream's user
  root: tools
  user: "1234"
  cmd: [sh]
- ref: registry.k8s.io/e2e-test-images/regression-issue-74839:{regression-issue}
  otherSpecs: true
  standIn: upstream's binary in an otherwise empty image
  files: [{component: regression-issue-74839, path: /regression-issue-74839}]
  entrypoint: [/regression-issue-74839]
- ref: registry.k8s.io/build-image/distroless-iptables:v{distroless-iptables}
  otherSpecs: true
  standIn: Debian 12 with iptables and conntrack
  root: tools
  cmd: [bash]

# critest, the CRI validation suite from cri-tools: its test binary, and stand-ins for the
# images that it hard-codes. They are the same for every Kubernetes version. A registry in the
# node serves them in place of "registries". It matches images by path only, so the pause image
# also serves k8s.gcr.io. busybox uses "hard" links as upstream does, because a spec masks one
# applet and then runs the others.
cri:
  graph: critest
  test: sigs.k8s.io/cri-tools/cmd/critest
  release: critest
  estimate: 40s
  registries: [registry.k8s.io, k8s.gcr.io, gcr.io]
  images:
  - ref: registry.k8s.io/e2e-test-images/busybox:1.29-2
    standIn: Debian 12 with busybox for the commands whose output the specs check; pgrep and ipcs come from procps and util-linux
    root: tools
    extract: [{root: shell, from: bin/busybox, path: /usr/bin/busybox}]
    links:
    - target: usr/bin/busybox
      hard: true
      paths: [/usr/bin/sh, /usr/bin/brctl, /usr/bin/cat, /usr/bin/chmod, /usr/bin/dd, /usr/bin/echo, /usr/bin/grep, /usr/bin/hostname,
        /usr/bin/id, /usr/bin/ls, /usr/bin/mkdir, /usr/bin/mount, /usr/bin/netstat, /usr/bin/pidof, /usr/bin/ping, /usr/bin/sleep,
        /usr/bin/top, /usr/bin/touch, /usr/bin/true]
    cmd: [sh]
  - ref: registry.k8s.io/e2e-test-images/nginx:1.14-2
    standIn: Debian 12's nginx instead of nginx 1.14, with busybox's grep, which treats all input as text, like the older grep
    root: tools
    extract: [{root: nginx, from: usr/sbin/nginx, path: /usr/sbin/nginx}, {root: shell, from: bin/busybox, path: /usr/bin/busybox}]
    links: [{target: usr/bin/busybox, hard: true, paths: [/usr/bin/grep]}]
    dirs: [/var/lib/nginx, /var/log/nginx, /usr/share/nginx/html]
    files:
    - path: /usr/share/nginx/html/index.html
      text: "Welcome to nginx!\n"
    - path: /etc/nginx/nginx.conf
      text: |
        daemon off;
        pid /var/run/nginx.pid;
        error_log stderr;
        events {}
        http {
          access_log off;
          server {
            listen 80;
            root /usr/share/nginx/html;
          }
        }
    entrypoint: [/usr/sbin/nginx]
  - ref: gcr.io/k8s-staging-cri-tools/hostnet-nginx-{arch}:latest
    standIn: Debian 12's nginx instead of nginx 1.25, on upstream's port
    from: registry.k8s.io/e2e-test-images/nginx:1.14-2
    files:
    - path: /etc/nginx/nginx.conf
      text: |
        daemon off;
        pid /var/run/nginx.pid;
        error_log stderr;
        events {}
        http {
          access_log off;
          server {
            listen 12003;
            root /usr/share/nginx/html;
          }
        }
  - ref: registry.k8s.io/e2e-test-images/httpd:2.4.39-4
    standIn: Debian 12's Apache httpd with three of its modules instead of httpd 2.4.39
    root: tools
    extract: *httpd-binaries
    files: *httpd-files
    cmd: *httpd-command
  - ref: registry.k8s.io/e2e-test-images/nonewprivs:1.3
    standIn: a newer version of upstream's binary, setuid root, in an otherwise empty image
    files: [{component: nonewprivs, path: /usr/local/bin/nnp, mode: 0o4755}]
    cmd: [nnp]
  - ref: registry.k8s.io/pause:3.9
    standIn: the nodes' pause binary, compiled with Debian's compiler, plus a file that distinguishes the image
    files: # needs a unique layer: specs remove this image, which fails on CRI-O if its top layer is preloaded
    - {component: pause, path: /pause}
    - {path: /cri-tools, text: "pause for the specs of cri-tools\n"}
    user: "65535:65535"
    entrypoint: [/pause]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-predefined-group:latest
    standIn: Debian 12 instead of busybox, with upstream's user and group
    root: tools
    # The specs keep containers running with top, and Debian's exits without a terminal.
    extract: [{root: shell, from: bin/busybox, path: /usr/bin/top}]
    append:
    - {path: etc/passwd, text: "default-user:x:1000:1000::/home/default-user:/bin/sh\n"}
    - {path: etc/group, text: "default-user:x:1000:\ngroup-defined-in-image:x:50000:default-user\n"}
    user: "1000"
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tag:test
    standIn: &marked upstream's file on top of the busybox stand-in
    from: registry.k8s.io/e2e-test-images/busybox:1.29-2
    files: &tagged [{path: /test-image-tag, text: "test-image-tag\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tag:all
    standIn: *marked
    from: registry.k8s.io/e2e-test-images/busybox:1.29-2
    files: *tagged
  - ref: gcr.io/k8s-staging-cri-tools/test-image-latest:latest
    standIn: &alone upstream's file in an otherwise empty image, which is never run
    files: [{path: /test-image-latest, text: "test-image-latest\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-1:latest
    standIn: *alone
    files: [{path: /test-image-1, text: "test-image-1\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-2:latest
    standIn: *alone
    files: [{path: /test-image-2, text: "test-image-2\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-3:latest
    standIn: *alone
    files: [{path: /test-image-3, text: "test-image-3\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tags:1
    standIn: *alone
    files: &same [{path: /same-image, text: "same-image\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tags:2
    standIn: *alone
    files: *same
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tags:3
    standIn: *alone
    files: *same
  - ref: gcr.io/k8s-staging-cri-tools/test-image-user-uid:latest
    standIn: &userOnly a file and upstream's user in an otherwise empty image, which is never run
    files: [{path: /user, text: "uid\n"}]
    user: "1002"
  - ref: gcr.io/k8s-staging-cri-tools/test-image-user-username:latest
    standIn: *userOnly
    files: [{path: /user, text: "username\n"}]
    user: www-data
  - ref: gcr.io/k8s-staging-cri-tools/test-image-user-uid-group:latest
    standIn: *userOnly
    files: [{path: /user, text: "uid-group\n"}]
    user: "1003:1004"
  - ref: gcr.io/k8s-staging-cri-tools/test-image-user-username-group:latest
    standIn: *userOnly
    files: [{path: /user, text: "username-group\n"}]
    user: www-data:1004
