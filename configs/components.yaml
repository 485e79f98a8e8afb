# What a node image is made of.
#
# {version} is the version of the component's graph, {kubernetes} that of
# Kubernetes; {number}, {major} and {minor} are {version} without its "v", and
# its first two parts; {arch} is Go's name of the architecture.

# The versions of Kubernetes an image can be built for, newest first, each with
# the etcd, CoreDNS and pause that its kubeadm defaults to, and the test images
# that its e2e suite asks for (test/utils/image/manifest.go). The first is the
# default. "go run ./node-image/modgen -propose VERSION" prints a row. "conformance" says that all images of its conformance tests are in the
# table, "without" names graphs that cannot be built for a version.
kubernetes:
- version: v1.37.3
  versions: {etcd: v3.7.0, etcd-tools: v3.7.1, coredns: v1.14.6, pause: "3.10.2", agnhost: "2.66.1", busybox: 1.37.0-2,
    agnhost-previous: "2.55", nginx: 1.27.0-2, dns-testing: "glibc-dns-testing:2.1.1", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4"}
  conformance: true
- version: v1.36.8
  versions: {etcd: v3.6.8, etcd-tools: v3.6.8, coredns: v1.14.2, pause: "3.10.2", agnhost: "2.66.1", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.15-4, dns-testing: "glibc-dns-testing:2.0.0", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4"}
  conformance: true
- version: v1.36.3
  versions: {etcd: v3.6.8, etcd-tools: v3.6.8, coredns: v1.14.2, pause: "3.10.2", agnhost: "2.63.0", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.15-4, dns-testing: "glibc-dns-testing:2.0.0", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4"}
  conformance: true
- version: v1.35.12
  versions: {etcd: v3.6.6, etcd-tools: v3.6.6, coredns: v1.13.1, pause: "3.10.1", agnhost: "2.59", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.14-4, dns-testing: "jessie-dnsutils:1.7", nautilus: "1.7", nonewprivs: "1.3"}
  conformance: true
- version: v1.35.4
  versions: {etcd: v3.6.6, etcd-tools: v3.6.6, coredns: v1.13.1, pause: "3.10.1", agnhost: "2.59", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.14-4, dns-testing: "jessie-dnsutils:1.7", nautilus: "1.7", nonewprivs: "1.3"}
  conformance: true
- version: v1.34.4
  versions: {etcd: v3.6.5, etcd-tools: v3.6.5, coredns: v1.12.1, pause: "3.10.1", agnhost: "2.56", busybox: 1.37.0-1}
- version: v1.33.13 # the module proxy does not serve etcdctl and etcdutl of v3.5.24, nor sample-apiserver of v0.33.13
  without: [e2e]
  versions: {etcd: v3.5.24, etcd-tools: v3.5.21, coredns: v1.12.0, pause: "3.10", agnhost: "2.53", busybox: 1.36.1-1}
- version: v1.32.13 # as v1.33.13. The module in "staging" differs from that of v1.32.13 in go.mod alone
  without: [e2e]
  staging: {k8s.io/endpointslice: v0.32.12}
  versions: {etcd: v3.5.24, etcd-tools: v3.5.21, coredns: v1.11.3, pause: "3.10", agnhost: "2.53", busybox: 1.36.1-1}
- version: v1.31.14 # as v1.32.13
  without: [e2e]
  staging: {k8s.io/endpointslice: v0.31.13, k8s.io/kube-controller-manager: v0.31.13, k8s.io/kube-scheduler: v0.31.13, k8s.io/kube-proxy: v0.31.11}
  versions: {etcd: v3.5.24, etcd-tools: v3.5.21, coredns: v1.11.3, pause: "3.10", agnhost: "2.53", busybox: 1.36.1-1}
- version: v1.25.0 # its specs have no labels, by which suites are chosen, and its ginkgo lacks what kluster's main is made of
  without: [e2e]
  versions: {etcd: v3.5.4, etcd-tools: v3.5.4, coredns: v1.9.3, pause: "3.8", agnhost: "2.39", busybox: 1.29-2}
- version: v1.23.17 # as v1.25.0; the last minor version with dockershim
  without: [e2e]
  schema: k8s.io/kube-openapi/cmd/openapi-gen # makes the schema of the API, which its module lacks
  versions: {etcd: v3.5.6, etcd-tools: v3.5.6, coredns: v1.8.6, pause: "3.6", agnhost: "2.39", busybox: 1.29-2}

# Module graphs: what one run of "go build" builds, in a go.mod of its own
# (modules/NAME-VERSION). Without a version here, Kubernetes' table gives it.
# "staging" is a graph of Kubernetes' own version, and replaces the k8s.io modules
# that Kubernetes keeps in its own tree.
# "cgo" builds in a container made from the node's own base. "replace" are modules
# to take in another version than the ones that are asked for. "incompatible" says
# that the modules have no go.mod: what they need stands in their vendor.mod. "own"
# is a program of kluster's own that is built with the graph's modules. Graphs of the
# default Kubernetes' image take the versions of modules that Kubernetes has, so that Go
# compiles once what both are made of; those that are "apart" do not.
graphs:
- name: kubernetes
  modules: [k8s.io/kubernetes]
  staging: true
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
  own: [control-plane, kubelet] # four programs in one, and two
  stampCheckout: &stampCheckout # {version} is what "git describe" says; {commit} and {state} are the work tree's
    k8s.io/component-base/version.gitCommit: "{commit}"
    k8s.io/component-base/version.gitTreeState: "{state}"
    k8s.io/client-go/pkg/version.gitCommit: "{commit}"
    k8s.io/client-go/pkg/version.gitTreeState: "{state}"
  estimate: 330s
- name: e2e # apart from the node's programs, whose graph need not know of ginkgo
  modules: [k8s.io/kubernetes]
  staging: true
  stamp: *stamp # without it, specs that ask for a version are skipped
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
  version: v2.4.3
  modules: [github.com/containerd/containerd/v2]
  own: [containerd, kluster-containerd] # containerd with ctr, and the client that loads images
  replace: # goes with the version of OpenTelemetry that Kubernetes has
    go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp: v1.44.0
    github.com/containerd/containerd/api: v1.12.0
    github.com/containerd/log: v0.2.0
    github.com/sirupsen/logrus: v1.10.2
  stamp: {github.com/containerd/containerd/v2/version.Version: "{version}"}
  estimate: 60s
- name: kluster-node # the program inside nodes; from kluster's own go.mod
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
  apart: true
  version: v0.0.0-20260224225140-573d5e7127a8 # later ones need programs in C and, at last, a newer Go
  modules: [gvisor.dev/gvisor]
  own: [containerd-shim-runsc-v1] # which also starts where nodes lack a capability
  stamp: {gvisor.dev/gvisor/runsc/version.version: "{version}"}
  estimate: 150s
- name: docker
  apart: true
  version: v28.5.2
  modules: [github.com/docker/docker]
  incompatible: true
  stamp: {github.com/docker/docker/dockerversion.Version: "{number}"}
  estimate: 100s
- name: cri-dockerd
  apart: true
  version: v0.4.3
  modules: [github.com/Mirantis/cri-dockerd]
  stamp:
    github.com/Mirantis/cri-dockerd/cmd/version.Version: "{number}"
    github.com/Mirantis/cri-dockerd/cmd/version.GitCommit: "{version}"
  estimate: 90s
- name: cri-o
  apart: true
  version: &cri-o v1.36.1
  modules: &cri-o-modules [github.com/cri-o/cri-o]
  replace: &cri-o-replace # of the v0.36.0-rc.0 that it names, which the module proxy does not serve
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
- name: kluster-images # of CRI-O's modules, so that both know the same store
  apart: true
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
- name: critest # apart from crictl, whose graph need not know of ginkgo
  version: v1.36.0
  modules: [sigs.k8s.io/cri-tools]
  stamp: {sigs.k8s.io/cri-tools/pkg/version.Version: "{version}"}
  estimate: 40s
- name: distribution # a registry: the local one and pull-through caches
  apart: true
  version: v3.1.2
  modules: [github.com/distribution/distribution/v3]
  own: [registry] # whose only package for storage is that of folders
  stamp: {github.com/distribution/distribution/v3/version.version: "{version}"}
  estimate: 60s
- name: coredns
  modules: [github.com/coredns/coredns]
  own: [coredns] # without the clients of cloud providers
  stamp: {github.com/coredns/coredns/coremain.GitCommit: "{version}"}
  estimate: 120s
- name: local-path-provisioner
  version: v0.0.37
  modules: [github.com/rancher/local-path-provisioner]
  stamp: {main.VERSION: "{version}"}
  estimate: 40s
- name: metrics-server
  version: v0.9.0
  modules: [sigs.k8s.io/metrics-server]
  stamp: {k8s.io/client-go/pkg/version.gitVersion: "{version}"}
  estimate: 120s
- name: kwok
  version: v0.8.0
  modules: [sigs.k8s.io/kwok]
  estimate: 90s
- name: metallb
  version: v0.16.2
  modules: [go.universe.tf/metallb]
  replace: {github.com/mdlayher/socket: v0.2.1} # which its packets go with
  stamp: {go.universe.tf/metallb/internal/version.gitCommit: "{version}"}
  estimate: 60s
- name: flannel
  version: v0.28.11
  modules: [github.com/flannel-io/flannel]
  own: [flanneld] # without the clients of a cloud provider
  stamp: {github.com/flannel-io/flannel/pkg/version.Version: "{version}"}
  estimate: 90s
- name: kluster-csi # a storage driver; from kluster's own go.mod
  version: v1.0.0
  kluster: true
  own: [kluster-csi]
  replace:
    github.com/container-storage-interface/spec: v1.13.0 # for its tests
    k8s.io/kubelet: v0.37.3 # the latest one is for a newer Go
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
  stamp: {main.version: "{version}"}
  estimate: 40s
- name: traefik # the newest of which the module proxy and the checksum database have all that it needs
  apart: true
  version: v3.5.4
  modules: [github.com/traefik/traefik/v3]
  stamp: {github.com/traefik/traefik/v3/pkg/version.Version: "{number}"}
  estimate: 480s
- name: sample-apiserver # of Kubernetes 1.29, whatever version is tested: the spec is about an old one
  apart: true
  version: v0.29.2
  modules: [k8s.io/sample-apiserver]
  estimate: 60s

# Programs. With a target they lie in the node's file system, in the layer of
# that name; the others are in container images only, and are left out of a node
# image without these. "shared" are the big ones
# that every node runs: they lie in a folder that their layer alone makes up, and
# the target is a link. Not the CNI plugins: pod networks overwrite them.
# "runtimes" says which container runtimes need a program; without it, all do. Those
# are shared, too: nodes that change their runtime get the folders.
# "extract" takes a file of a root; {triplet} is Debian's name of the architecture.
# "file" takes a file of the graph's first module as it is. "onDemand" is for what only
# some node images need. With a "package" and an "own", the first is for checkouts.
# "member" takes a file of the release's archive, whatever the source of the other programs.
components:
- {name: kube-apiserver, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-apiserver, own: control-plane, release: kubernetes}
- {name: kube-controller-manager, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-controller-manager, own: control-plane, release: kubernetes}
- {name: kube-scheduler, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-scheduler, own: control-plane, release: kubernetes}
- {name: kube-proxy, graph: kubernetes, package: k8s.io/kubernetes/cmd/kube-proxy, own: control-plane, release: kubernetes}
- {name: kubelet, graph: kubernetes, package: k8s.io/kubernetes/cmd/kubelet, own: kubelet, release: kubernetes, target: /usr/bin/kubelet, layer: kubelet, shared: true}
- {name: kubeadm, graph: kubernetes, package: k8s.io/kubernetes/cmd/kubeadm, release: kubernetes, target: /usr/bin/kubeadm, layer: kubeadm, shared: true}
- {name: kubectl, graph: kubernetes, package: k8s.io/kubernetes/cmd/kubectl, own: kubelet, release: kubernetes, target: /usr/bin/kubectl, layer: kubelet, shared: true}
- {name: agnhost, graph: kubernetes, package: k8s.io/kubernetes/test/images/agnhost, release: agnhost}
- {name: pause, graph: kubernetes, c: build/pause/linux/pause.c, version: pause, release: pause}
- {name: etcd, graph: etcd, package: go.etcd.io/etcd/server/v3, release: etcd}
- {name: etcdctl, graph: etcd-tools, package: go.etcd.io/etcd/etcdctl/v3, release: etcd}
- {name: etcdutl, graph: etcd-tools, package: go.etcd.io/etcd/etcdutl/v3, release: etcd}
- {name: containerd, graph: containerd, own: containerd, release: containerd, target: /usr/local/bin/containerd, layer: containerd, shared: true, runtimes: &uses-containerd [containerd, cri-dockerd, dockershim]}
- {name: containerd-shim-runc-v2, graph: containerd, package: github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2, release: containerd, target: /usr/local/bin/containerd-shim-runc-v2, layer: containerd, shared: true, runtimes: *uses-containerd}
- {name: kluster-containerd, graph: containerd, own: kluster-containerd, target: /usr/local/bin/kluster-containerd, layer: containerd, shared: true, runtimes: [containerd]}
- {name: ctr, graph: containerd, own: containerd, release: containerd, target: /usr/local/bin/ctr, layer: containerd, shared: true, runtimes: *uses-containerd}
- {name: kluster-node, graph: kluster-node, own: kluster-node, target: /usr/local/bin/kluster-node, layer: kluster-node, shared: true}
- {name: kluster-oci, graph: kluster-node, own: kluster-oci, target: /usr/local/sbin/kluster-oci, layer: kluster-node, shared: true}
- {name: runc, graph: runc, package: github.com/opencontainers/runc, release: runc, target: /usr/local/sbin/runc, layer: runc, shared: true}
- {name: dockerd, graph: docker, package: github.com/docker/docker/cmd/dockerd, target: /usr/local/bin/dockerd, layer: docker, shared: true, runtimes: [cri-dockerd, dockershim]}
- {name: cri-dockerd, graph: cri-dockerd, package: github.com/Mirantis/cri-dockerd, target: /usr/local/bin/cri-dockerd, layer: docker, shared: true, runtimes: [cri-dockerd]}
- {name: crio, graph: cri-o, package: github.com/cri-o/cri-o/cmd/crio, target: /usr/local/bin/crio, layer: cri-o, shared: true, runtimes: [cri-o]}
- {name: kluster-images, graph: kluster-images, own: kluster-images, target: /usr/local/bin/kluster-images, layer: cri-o, shared: true, runtimes: [cri-o]}
- {name: pinns, graph: cri-o, c: pinns/src/, target: /usr/local/bin/pinns, layer: cri-o, shared: true, runtimes: [cri-o]}
- {name: conmon, root: conmon, extract: usr/bin/conmon, target: /usr/bin/conmon, layer: conmon, shared: true, runtimes: [cri-o]}
- {name: libglib, root: conmon, extract: "usr/lib/{triplet}/libglib-2.0.so.0", target: "/usr/lib/{triplet}/libglib-2.0.so.0", layer: conmon, shared: true, runtimes: [cri-o]}
- {name: crun, root: crun, extract: usr/bin/crun, target: /usr/bin/crun, layer: crun}
- {name: libyajl, root: crun, extract: "usr/lib/{triplet}/libyajl.so.2", target: "/usr/lib/{triplet}/libyajl.so.2", layer: crun}
- {name: runsc, graph: gvisor, package: gvisor.dev/gvisor/runsc, target: /usr/local/sbin/runsc, layer: runsc, shared: true, onDemand: true}
- {name: containerd-shim-runsc-v1, graph: gvisor, own: containerd-shim-runsc-v1, target: /usr/local/bin/containerd-shim-runsc-v1, layer: runsc, shared: true, onDemand: true}
- &kata {name: kata, release: kata, member: opt/kata/bin/containerd-shim-kata-v2, target: /usr/local/bin/containerd-shim-kata-v2, layer: kata, shared: true, onDemand: true}
# Upstream's configuration for Cloud Hypervisor, and the files that it names.
- {<<: *kata, name: kata-configuration, member: opt/kata/share/defaults/kata-containers/configuration-clh.toml, target: /etc/kata-containers/configuration.toml, shared: false}
- {<<: *kata, name: cloud-hypervisor, member: opt/kata/bin/cloud-hypervisor, target: /opt/kata/bin/cloud-hypervisor}
- {<<: *kata, name: virtiofsd, member: opt/kata/libexec/virtiofsd, target: /opt/kata/libexec/virtiofsd}
- {<<: *kata, name: kata-kernel, member: opt/kata/share/kata-containers/vmlinux.container, target: /opt/kata/share/kata-containers/vmlinux.container}
- {<<: *kata, name: kata-guest, member: opt/kata/share/kata-containers/kata-containers.img, target: /opt/kata/share/kata-containers/kata-containers.img}
- {name: crictl, graph: cri-tools, package: sigs.k8s.io/cri-tools/cmd/crictl, release: cri-tools, target: /usr/local/bin/crictl, layer: crictl}
- {name: registry, graph: distribution, own: registry, target: /usr/local/bin/registry, layer: registry, onDemand: true}
- {name: nginx, root: balancer-nginx, extract: usr/sbin/nginx, target: /usr/sbin/nginx, layer: nginx, onDemand: true}
- {name: nginx-stream, root: balancer-nginx, extract: usr/lib/nginx/modules/ngx_stream_module.so, target: /usr/lib/nginx/modules/ngx_stream_module.so, layer: nginx, onDemand: true}
- &keepalived {name: keepalived, root: keepalived, extract: usr/sbin/keepalived, target: /usr/sbin/keepalived, layer: keepalived, onDemand: true}
# The libraries that it has of its own: Debian's keepalived also speaks SNMP and D-Bus.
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
- {name: coredns, graph: coredns, own: coredns, release: coredns}
- {name: local-path-provisioner, graph: local-path-provisioner, package: github.com/rancher/local-path-provisioner, release: local-path-provisioner}
- {name: metrics-server, graph: metrics-server, package: sigs.k8s.io/metrics-server/cmd/metrics-server}
- {name: metallb-controller, graph: metallb, package: go.universe.tf/metallb/controller, release: metallb-controller}
- {name: metallb-speaker, graph: metallb, package: go.universe.tf/metallb/speaker, release: metallb-speaker}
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
- {name: sample-apiserver, graph: sample-apiserver, package: k8s.io/sample-apiserver}

# What an e2e run of a version needs on the host: the program made of the tests of
# "test", the list of conformance specs, and programs of the same graph. Upstream
# publishes ginkgo and e2e.test in kubernetes-test-linux-ARCH.tar.gz, whose sha256
# no project was found to pin: they are always built.
suite:
  graph: e2e
  test: k8s.io/kubernetes/test/e2e
  specs: test/conformance/testdata/conformance.yaml
  estimate: 240s
  programs:
  - {name: ginkgo, graph: e2e, package: github.com/onsi/ginkgo/v2/ginkgo}
  - {name: kubectl, graph: e2e, package: k8s.io/kubernetes/cmd/kubectl, release: kubernetes}

# Where upstream publishes programs, for "--source release". Something must
# vouch for every file: its sha256, pinned here by "VERSION/ARCH" or
# "VERSION/ARCH/NAME", or upstream's checksum file with an OpenPGP signature,
# either "clearsigned" or by a detached one at the URL given. "keys" is a file of
# configs/keys, "fingerprints" are the primary keys that count. Programs that are
# published in a container image only have an "image", pinned by its tag. What nothing
# vouches for is compiled; if it is "required", the build is refused. "version" is
# the newest release that others pin, where the graph's version is newer.
#
# To add a version, take its sha256 from projects that pin the same files and
# review each change, not from the server the file comes from:
# - kubernetes: kops, pkg/assets/assetdata/k8s-MINOR.yaml; kubespray has those of
#   kubelet, kubeadm and kubectl too, which must agree.
# - etcd, crictl, Kata Containers: kubespray, roles/kubespray_defaults/vars/main/checksums.yml;
#   what has left it is in its history.
# - CoreDNS: tianon/dockerfiles, coredns/Dockerfile and its history.
# - CNI plugins: both, and minikube's cni-plugins-latest.hash; all must agree.
# - container images, containerd, and etcd v3.7, which kubespray lacks: any two repositories of
#   unrelated owners that pin the same tag or file by the same sum.
releases:
- name: kubernetes
  required: true # compiling it takes longer than all the rest
  url: https://dl.k8s.io/release/{version}/bin/linux/{arch}/{name}
  sha256:
    v1.37.3/amd64/kube-apiserver: 2c834e8bdf2c75ecdf8688634da436eddd972a8222358189171f927ed3356fd9
    v1.37.3/amd64/kube-controller-manager: 8d42590658ec7bb39636429238207df0c6e2afeb034a49d70d068cc5d59fe507
    v1.37.3/amd64/kube-scheduler: 8f6b624aa497fb86a9bd5b73a5bba3a14f8554b5cbd606cca1433edbd7a07b25
    v1.37.3/amd64/kube-proxy: d7b43ad09a18b5e32c92b804a33a3775d865bda1f09a8a2a56aee47844fcc1c7
    v1.37.3/amd64/kubelet: 2e70bce3577027e4c841a960cf357f6225995deb7e00a3b1a411723a820f36ae
    v1.37.3/amd64/kubeadm: 7c3088f320de24b5bbf14998b2e4c6f04bf723e6346d923c843a671c3eae8e44
    v1.37.3/amd64/kubectl: 9a1b55af2795b25dd288dbef62387db9b5530087ab918d28c6ad067f2e3cb07c
    v1.37.3/arm64/kube-apiserver: b7930e7ef9786181a296bf198315b48615d26b1fab04a416fb2bbbae5f293fcb
    v1.37.3/arm64/kube-controller-manager: cd0c555ef02a54db6ae505a70b8771eb96c2603eef180558ae29bd78411fd3ea
    v1.37.3/arm64/kube-scheduler: 335c0ae4ac7a25ecf48f2b41e89ab36541b74fe32f61d1415189101f019ae55e
    v1.37.3/arm64/kube-proxy: 6b711438eb11fe10c797a748254d487da0e809304bfceb5616e219014e2d00b5
    v1.37.3/arm64/kubelet: 6cee0b602c761034f9327b448bef5ce9e1312d3960b8c9c95bf049d58a14f016
    v1.37.3/arm64/kubeadm: 84c049c6cdb31ad66b4cecd4fbbd3a1ec188b866150341b6ad18da563b1db6da
    v1.37.3/arm64/kubectl: da160b41491cc5c5e575d78bb665810fb900f70fad666d834094b24ec56d304f
    v1.36.3/amd64/kube-apiserver: 1f217d397234a6d065da663c6e086fdb02c0f0de97a0758ff3e6f3956f4ef8ab
    v1.36.3/amd64/kube-controller-manager: 7edfe976d5a06c7a702d653e914095f4a732a04bb2139115b6a6eba6a9b781c7
    v1.36.3/amd64/kube-scheduler: b8955d4518c902110b50a825364339b1fb673822518ce0ba081a69ed634f8eee
    v1.36.3/amd64/kube-proxy: f1b5eb4462df9d98751264c6256628d90fdc72ba8e9a8025d1f75674f078f254
    v1.36.3/amd64/kubelet: 46707a53209f826ad0f0d62371ac69cd00e78fd9a8176cf5f6f87f18f7f8b718
    v1.36.3/amd64/kubeadm: bba1733c701bf70ec74ba1cc3fd5745404c1134a8a4b0a5f8560cc9832023421
    v1.36.3/amd64/kubectl: ebbd080e7c2e275093b55915722043257eb24004363e20acb3c4d71919f88336
    v1.36.3/arm64/kube-apiserver: 16001b9d35d23634c361a1e2b7b0fc7abe186984af697ef7a869c8c8cded78b7
    v1.36.3/arm64/kube-controller-manager: 27868a5c822824945b93f2d8a724a5dcd99affc68b47230ae766bff8795bbb84
    v1.36.3/arm64/kube-scheduler: ca1c7cd0033942bf9ef7eac80e18375d91f6f29487244c3e685f11163b01a88d
    v1.36.3/arm64/kube-proxy: 5db204a2f79b26f676137052b45e391f6f8c93b85c85ef0a1f5d72647e3c7834
    v1.36.3/arm64/kubelet: 57205a5daf5883873d87b4914e1e00bdd7707acd075714788cfb0fc1f60bc414
    v1.36.3/arm64/kubeadm: 276cfbdc43b10fef663288cc1ed76abf77b1b7f700e9f1c053cb5dc3115484de
    v1.36.3/arm64/kubectl: 3d86f24401c41ae5a46ac50eef8865fe891d3647d324a0836f6c63757a126e62
    v1.35.4/amd64/kube-apiserver: d5fff07e41f6826963254685667cfb3ec354dd676aa697e75c1e973e86d28fc7
    v1.35.4/amd64/kube-controller-manager: be0dc23daaf568c51017ea867707bd38ab36a78a83982bc12af9184e8e370c2c
    v1.35.4/amd64/kube-scheduler: c796c9e54fc56745b9f50d2aa464d97d10007adc7cf0ba36a9cbf450a6f11770
    v1.35.4/amd64/kube-proxy: db3001aa69c853e5a1a5d51c15eff112e6342a0fea9c99d7e272b6e47268c0a3
    v1.35.4/amd64/kubelet: 983a6ba5a49823dcdd745c674e5e2416377dd27d6ad1b42d2befa0fb961a19f6
    v1.35.4/amd64/kubeadm: 0c0497da793f8897c14e45340da919534b615294a1aab69dc1998896c0f11145
    v1.35.4/amd64/kubectl: b529430df69a688fd61b64ad2299edb5fd71cb58be2a4779dba624c7d3510efd
    v1.35.4/arm64/kube-apiserver: ef055372df04d541c84ab8cb6dabfa67c3f5f35e6cbe7642673f94e1ca560cf3
    v1.35.4/arm64/kube-controller-manager: 0ba5bc092a1fe68987f2b4ae072146962ed31b73819c1552153894eff67968c0
    v1.35.4/arm64/kube-scheduler: ad75d09987d28f69d12959b880074ae3d2fedcf7491f5d41d6f23456d822333c
    v1.35.4/arm64/kube-proxy: 769bf09cc106c03beb7f10bf96b29ef26a9316e2a43f45b8265c7fb9b8c1d61a
    v1.35.4/arm64/kubelet: d710eef03bb4ad164bb77af9be5b11b44f874e2fc08153c7d383420d685f73e8
    v1.35.4/arm64/kubeadm: e8f6b5bee3e2c8b5965f4ae65c2ae04e3f9f426d2458a1e2f159e824d419d92c
    v1.35.4/arm64/kubectl: 6a5a4cc4e396d7626a7a693a3044b51c75520f81db30fe6816c2554e53be336f
    v1.34.4/amd64/kube-apiserver: 9da2739e1cb9981986e181e9104be1863ef1d54c497e3c0232b41e1171582180
    v1.34.4/amd64/kube-controller-manager: 089a7b944b1cd46f5e61d12dfe27ff769ebb6c11a1d671cfaae140a4174c039d
    v1.34.4/amd64/kube-scheduler: c21cc43d0d83ae406747587e7f1724f3d4a4f59e6b8095cb443d204a2affc848
    v1.34.4/amd64/kube-proxy: 707c5b303bf957b90812d3b0f4aa4733aabf9e997000ad59176c3487b061c13b
    v1.34.4/amd64/kubelet: 03b8fea715a7ef82eeaf518dee34c72670c57cc7bc40dc1320c04fbf4f15172f
    v1.34.4/amd64/kubeadm: b967f1fa0e36621c402d38bb560eb4a943954d5cf5a00e5150842f6f5da73455
    v1.34.4/amd64/kubectl: d50c359d95e0841eaad08ddc27c7be37cba8fdccfba5c8e2ded65e121ff112db
    v1.34.4/arm64/kube-apiserver: 6920f4b3e83521bc0fa591eb266f462c3c95b2a681f39aa6fea3daf6141882fe
    v1.34.4/arm64/kube-controller-manager: 9c44a983b516eb5741aa1cf9d5c38a0180893fb17bd464bf2f03c84ce000a29d
    v1.34.4/arm64/kube-scheduler: 92d517a8f6e4bb7fc2cb2db790ca78efea34820617ee3b8120f93d9e034aac9a
    v1.34.4/arm64/kube-proxy: e07d767710209884982e4ca0abedf1ae85def5349da7fa8d70c1490090eaa4e1
    v1.34.4/arm64/kubelet: c78845473c434ee85a2444eeab87f8b20f524e3ab6854a078f79468f44aad8f5
    v1.34.4/arm64/kubeadm: d8028b7e8c8d6c9b3fc3da6bc88d4d0cfb33df1b4b026a7d6e8c35d1471c9f6e
    v1.34.4/arm64/kubectl: 5b982c0644ab1e27780246b9085a5886651b4a7ed86243acbb2bacc1bea01dda
    v1.33.13/amd64/kube-apiserver: 734d5d7ca2ad533cff1f705ea44a4b29bf0a515e467ff0678884db10e2461580
    v1.33.13/amd64/kube-controller-manager: 99a6d7cd64a8ad58fea91cbda78ed2051f64c984b82e81e9fdea50a09b63c23c
    v1.33.13/amd64/kube-scheduler: 9137677bc5459cb7c39edd13b8eaf9c94b6534934f3636985633b691dc482ded
    v1.33.13/amd64/kube-proxy: 2253fdb7715d58cf8d27c0a526bece9d3a2db3fce39471db212f5de136575e44
    v1.33.13/amd64/kubelet: 0415ef7778646172f7aad830cbe09a7d903461eef9e15cd34193b85d95dfff0d
    v1.33.13/amd64/kubeadm: 0d7ba3cb4d8913305d0de966bdd9964f76942bc0274055eb7cb21f67bde4b2b9
    v1.33.13/amd64/kubectl: 316d712726d857c20744c57cb36aa47cfc79bc0af7e82cebf3780244b654c073
    v1.33.13/arm64/kube-apiserver: b879d2bbc059bf71da428ad386582bb95e11b1d3a43b6d9451376ddc89e03735
    v1.33.13/arm64/kube-controller-manager: 31238044e9ddad1e83af405eee7a22ba514f62863192a338854e15026a605214
    v1.33.13/arm64/kube-scheduler: bb6c1d2a563761c04b38968011d44da1818073e7c1538d215e1d0cccccff8e93
    v1.33.13/arm64/kube-proxy: 3ddae5187df21ca988b3dabc5c21248f8e769f930bd262618c63a0a327a8de74
    v1.33.13/arm64/kubelet: db573f065eb9f9153b60270b209ea7992b79849ecac4387dbda88401fb2ed0ff
    v1.33.13/arm64/kubeadm: 8b50c20ebe4600ee65bed74192c2595e89cd9b48e1f5e6e51cd8710d0b07902f
    v1.33.13/arm64/kubectl: 9fe8aadd5aab9421978c7ac95de6fad304a3c4c0ce9dbf4127579779e0699080
- name: etcd
  url: https://github.com/etcd-io/etcd/releases/download/{version}/etcd-{version}-linux-{arch}.tar.gz
  member: etcd-{version}-linux-{arch}/{name}
  sha256:
    v3.7.1/amd64: e8cd3fa8064c98137c5dbd78b76f969417ace84efb83c481041d7a52ffdd8fb9
    v3.7.1/arm64: d7e25e08f694b6ed7792fc7b7a891fe2c3f3d3dccfe2f3bfdb1547b0eb75b6da
    v3.7.0/amd64: b05cb07f5686dab8f9cdab89986b44f0dd24aaf5c627176aff325e21fa56f9f0
    v3.7.0/arm64: e61a0954fe6a3003ee20f45e773e12e15c58323ea485deb8a55d065170cdafe8
    v3.6.8/amd64: cf9cfe91a4856cb90eed9c99e6aee4b708db2c7888b88a6f116281f04b0ea693
    v3.6.8/arm64: 438f56a700d17ce761510a3e63e6fa5c1d587b2dd4d7a22c179c09a649366760
    v3.6.6/amd64: 887afaa4a99f22d802ccdfbe65730a5e79aa5c9ce2c8799c67e9d804c50ecedb
    v3.6.6/arm64: 8a15f5427c111ff4692753682374970fb68878401d946c2c28bdad6857db652f
    v3.6.5/amd64: 66bad39ed920f6fc15fd74adcb8bfd38ba9a6412f8c7852d09eb11670e88cac3
    v3.6.5/arm64: 7010161787077b07de29b15b76825ceacbbcedcb77fe2e6832f509be102cab6b
    v3.5.24/amd64: 042497e2ddcee06f22e5d486d81f58affa26b53ee423e2a6aaca3d3ea98c8191
    v3.5.24/arm64: efc01f6b3fbef0f000cb53bcad4845c116d7fdd8769ca39d9c40d2fe4d2e509f
    v3.5.21/amd64: adddda4b06718e68671ffabff2f8cee48488ba61ad82900e639d108f2148501c
    v3.5.21/arm64: 95bf6918623a097c0385b96f139d90248614485e781ec9bee4768dbb6c79c53f
- name: coredns
  url: https://github.com/coredns/coredns/releases/download/{version}/coredns_{number}_linux_{arch}.tgz
  member: coredns
  sha256:
    v1.14.6/amd64: 4402578c8f7b95dac1d8258bfd13e7a9d30f70d7a53f396b02a6d6ca78d56152
    v1.14.6/arm64: a99987b82977a791e232fcb828133cb645130481cc36af6e06fbf938326d2c3e
    v1.14.2/amd64: 2f08896df9d28ea0cd2294037e6d66e82f996b504e4901b791be8a3ae042029b
    v1.14.2/arm64: c723a8c5194919c600bbb0f5f4c95cd3c42472bd9aeb2cac7038ab02be910709
    v1.13.1/amd64: 1693b2bc2091981bc870c89c69fba13bd97d985cb3486e0bc2e932d73964cca8
    v1.13.1/arm64: dd0fe9f11eb4a07efcfc33fda85174ce256ebb95ef71eea0ca05011616317107
    v1.12.1/amd64: 886206d686363cd7d71c62ac47287692b954da3dfc9bcbffedd80d4b69358001
    v1.12.1/arm64: f1c9030a7fbf3c9f5421894211b3bee62de7e77d260fc4282a0d8104376b6300
    v1.12.0/amd64: c835bd5e9ba9a98df9631e5a3f0effc60f03ccb9c687c91ae2c85ebf7ab1fc34
    v1.12.0/arm64: 4946f3110fee46e53acfaef51ebc1a5a844b50411974fd652fa6935128f56271
- name: containerd
  version: v2.4.2
  url: https://github.com/containerd/containerd/releases/download/{version}/containerd-{number}-linux-{arch}.tar.gz
  member: bin/{name}
  sha256:
    v2.4.2/amd64: 35880c1dd4627e8ce56526bfabb39c144e83458ffdb197ce6f05d17d94d7d91e
    v2.4.2/arm64: fdfab81a86192ddb8165d72f116ec985485c9e12505e323c4f4579c48020f276
- name: runc
  url: https://github.com/opencontainers/runc/releases/download/{version}/runc.{arch}
  checksums: https://github.com/opencontainers/runc/releases/download/{version}/runc.sha256sum
  signature: clearsigned
  keys: runc.asc
  fingerprints:
  - C9C370B246B09F6DBCFC744C34401015D1D2D386 # Aleksa Sarai
  - C2428CD75720FACDCF76B6EA17DE5ECB75A1100E # Kir Kolyshkin
- name: cni-plugins
  url: https://github.com/containernetworking/plugins/releases/download/{version}/cni-plugins-linux-{arch}-{version}.tgz
  member: "{name}"
  sha256:
    v1.9.1/amd64: b98f74a0f8522f0a83867178729c1aa70f2158f90c45a2ca8fa791db1c76b303
    v1.9.1/arm64: 56171987d3947707c3563db2f4001bccaf50fd63468611b9f3cbecb1375ee7ec
- name: cri-tools
  url: https://github.com/kubernetes-sigs/cri-tools/releases/download/{version}/crictl-{version}-linux-{arch}.tar.gz
  member: crictl
  sha256:
    v1.36.0/amd64: 83855e114566a8a8c44c548d515670f51de3a5e1da8b2effb59870e2f10c25a3
    v1.36.0/arm64: 68328594ccf780a80ae2b092d9f6ce484eec7cf540c275242e8fd954bfd95332
- name: kata
  version: v3.32.0
  url: https://github.com/kata-containers/kata-containers/releases/download/{number}/kata-static-{number}-{arch}.tar.zst
  sha256:
    v3.32.0/amd64: 1449ecea50bd91fa73a94648db195d18950fe869ba4b1f12d05f55f1fa7c1b01
    v3.32.0/arm64: 8736c054d9223974735394f822000823baef509e1c33405ec798240fa9b6e4b5
- name: agnhost
  image: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  member: agnhost
  sha256:
    "2.66.1": 6e2eef87d0dc77e070a7549bc5fdfa290c0fefe3359eb33c2ad1eda692fe66a4
    "2.63.0": a62f40481e05709988fe44e5035b2e0f553cd52bf0ae4e83614928255b00e8c1
- name: pause
  image: registry.k8s.io/pause:{pause}
  member: pause
  sha256:
    "3.10.2": f548e0e8e3dc1896ca956272154dde3314e8cc4fde0a57577ee9fa1c63f5baf4
    "3.10.1": 278fb9dbcca9518083ad1e11276933a2e96f23de604a3a08cc3c80002767d24c
- name: local-path-provisioner
  image: docker.io/rancher/local-path-provisioner:{version}
  member: usr/bin/local-path-provisioner
  sha256:
    v0.0.37: e757967a5ec338f6a9b371c5a9688bedaa8c3578ea3dd4db329ea0084be0a86f
- name: metallb-controller
  image: quay.io/metallb/controller:{version}
  member: controller
  sha256:
    v0.16.2: 34a6f107f29c4fc6e9d084a7f3bdb781aae7b5ee2b534195a2775ab68c09c503
- name: metallb-speaker
  image: quay.io/metallb/speaker:{version}
  member: speaker
  sha256:
    v0.16.2: 01666518b091a6651d68891c802db84b2219495d7e0e41c2e61c46f9976be231

# Root file systems made of Debian packages of a signed suite, with mmdebstrap.
roots:
- name: node
  suite: bookworm
  variant: minbase
  packages: [systemd, systemd-sysv, dbus, libseccomp2, iptables, nftables, conntrack, ebtables, ipset, iproute2, ethtool, jq, socat,
    kmod, mount, util-linux, ca-certificates, haproxy, curl, bash, procps, hostname, iputils-ping, tzdata]
  estimate: 60s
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
- name: balancer-nginx # whose libraries haproxy has brought already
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
  # Nobody installs packages in containers of these images.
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
- name: shell # not busybox-static, whose shell runs what it has itself wherever PATH leads
  suite: bookworm
  variant: extract
  packages: [busybox]
  estimate: 5s
- name: httpd
  suite: bookworm
  variant: extract
  packages: [apache2-bin, libapr1, libaprutil1, libexpat1]
  estimate: 5s

# Container images preloaded into the node image, under upstream's names.
# "conformance" marks those that Kubernetes' conformance tests use: "only" is left
# out of a node image that is not made for them, "also" is in all. Each of these
# says how it differs from upstream's image ("standIn"). A version that has none of
# its tags does not use it. "pulled" is one that a test pulls although the node
# has it, so that a registry must serve it, and "mounted" one that it mounts.
# "onDemand" is in no node image: an add-on (addons.yaml) brings it.
images:
- ref: registry.k8s.io/kube-apiserver:{kubernetes}
  root: tools # which kube-proxy needs: the four images have their layers in common
  files: &control-plane
  - {component: kube-apiserver, path: /usr/local/bin/kube-apiserver}
  - {component: kube-controller-manager, path: /usr/local/bin/kube-controller-manager}
  - {component: kube-scheduler, path: /usr/local/bin/kube-scheduler}
  - {component: kube-proxy, path: /usr/local/bin/kube-proxy}
  - path: /usr/local/sbin/iptables
    mode: 0o755
    text: |
      #!/bin/sh
      # Rules of two kinds of iptables side by side do not see each other. The kubelet
      # leaves a hint in the kind that the node uses. kube-proxy starts this dozens of times,
      # so that it gives way to that kind where it can.
      kind=nft names=/proc/net/ip_tables_names
      [ ! -r $names ] || while read -r table; do
        if [ "$table" = mangle ] && iptables-legacy-save -t mangle | grep -q KUBE-IPTABLES-HINT; then
          kind=legacy
        fi
      done <$names
      ln -sf "/usr/sbin/xtables-$kind-multi" /usr/local/sbin/iptables 2>/dev/null
      exec "xtables-$kind-multi" "${0##*/}" "$@"
  links: &iptables
  - target: iptables
    paths: [/usr/local/sbin/iptables-save, /usr/local/sbin/iptables-restore, /usr/local/sbin/ip6tables,
      /usr/local/sbin/ip6tables-save, /usr/local/sbin/ip6tables-restore]
  entrypoint: [/usr/local/bin/kube-apiserver]
- ref: registry.k8s.io/kube-controller-manager:{kubernetes}
  root: tools
  files: *control-plane
  links: *iptables
  entrypoint: [/usr/local/bin/kube-controller-manager]
- ref: registry.k8s.io/kube-scheduler:{kubernetes}
  root: tools
  files: *control-plane
  links: *iptables
  entrypoint: [/usr/local/bin/kube-scheduler]
- ref: registry.k8s.io/kube-proxy:{kubernetes}
  root: tools
  files: *control-plane
  links: *iptables
  entrypoint: [/usr/local/bin/kube-proxy]
- ref: registry.k8s.io/etcd:{etcd}-0
  files:
  - {component: etcd, path: /usr/local/bin/etcd}
  - {component: etcdctl, path: /usr/local/bin/etcdctl}
  - {component: etcdutl, path: /usr/local/bin/etcdutl}
  dirs: [/var/etcd, /var/lib/etcd]
  cmd: [/usr/local/bin/etcd]
  conformance: also
  standIn: etcd, etcdctl and etcdutl of that version in an image with nothing else in it
- ref: registry.k8s.io/coredns/coredns:v{coredns}
  files: [{component: coredns, path: /coredns}]
  user: nonroot:nonroot
  entrypoint: [/coredns]
- ref: registry.k8s.io/pause:{pause}
  files: [{component: pause, path: /pause}]
  user: "65535:65535"
  entrypoint: [/pause]
  pinned: true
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
  files: [{component: metallb-speaker, path: /speaker}]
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
- ref: ghcr.io/kluster-project/kluster-csi:v{kluster-csi}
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
  # Upstream's ash passes on what it cannot use itself. Specs look for such variables
  # with "sh -c env"; others know ash's very words, which bash says differently.
  - path: /bin/sh
    mode: 0o755
    text: |
      #!/bin/bash-static
      # Debian's ash drops variables whose names have "-" or "." in them: where there
      # are such, bash is the shell.
      while IFS= read -r -d '' variable; do
        case ${variable%%=*} in
        [0-9]* | *[!A-Za-z0-9_]*) exec -a "$0" /bin/bash-static --posix "$@" ;;
        esac
      done < /proc/self/environ
      exec -a "$0" /bin/ash "$@"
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
  standIn: Debian 13's busybox-static with a link for every applet, and bash for sh where variables have names that Debian's ash drops
- ref: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  root: tools
  conformance: also
  pulledSince: v1.37 # by the specs of certificates for pods
  standIn: agnhost on Debian 12 instead of Alpine, so names are resolved by glibc and not by musl
  files:
  - {component: agnhost, path: /agnhost}
  - {graph: kubernetes, file: test/images/agnhost/porter/localhost.crt, path: /localhost.crt}
  - {graph: kubernetes, file: test/images/agnhost/porter/localhost.key, path: /localhost.key}
  dirs: [/uploads, /home/user-defined-in-image]
  append:
  - {path: etc/passwd, text: "user-defined-in-image:x:1000:1000::/home/user-defined-in-image:/bin/sh\n"}
  - {path: etc/group, text: "user-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n"}
  links: [{target: agnhost, paths: [/agnhost-2]}]
  entrypoint: [/agnhost]
  cmd: [pause]
- ref: registry.k8s.io/e2e-test-images/agnhost:{agnhost-previous}
  conformance: only
  standIn: the newer agnhost under the name of the older one, told apart by a label
  from: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  labels: {io.kluster.image: previous} # an ID of its own: specs ask which of the two a container has
- ref: registry.k8s.io/e2e-test-images/nautilus:{nautilus}
  conformance: only
  standIn: upstream's files on the stand-in of agnhost
  from: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  files:
  - {graph: kubernetes, file: test/images/nautilus/html/data.json, path: /data.json}
  - {graph: kubernetes, file: test/images/nautilus/html/nautilus.jpg, path: /nautilus.jpg}
  cmd: [test-webserver]
- ref: registry.k8s.io/e2e-test-images/kitten:{kitten}
  conformance: only
  pulled: true
  mounted: true # by the spec of image volumes
  standIn: upstream's files alone, since a spec mounts it and runs nothing in it; its os-release, which the spec reads, is written to say Alpine Linux
  files:
  - {graph: kubernetes, file: test/images/kitten/html/data.json, path: /data.json}
  - {graph: kubernetes, file: test/images/kitten/html/kitten.jpg, path: /kitten.jpg}
  - path: /etc/os-release
    text: |
      NAME="Alpine Linux"
      ID=kluster-stand-in
      PRETTY_NAME="Alpine Linux is what a spec looks for; this is kluster's stand-in for that image"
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
  standIn: upstream's program, setuid root, in an image with nothing else in it
  files: [{component: nonewprivs, path: /usr/local/bin/nnp, mode: 0o4755}]
  cmd: [nnp]
- ref: registry.k8s.io/e2e-test-images/sample-apiserver:1.29.2 # v0.29.2, as upstream numbers it
  conformance: only
  standIn: the published sample-apiserver v0.29.2, compiled with a newer Go, in an image with nothing else in it
  files: [{component: sample-apiserver, path: /sample-apiserver}]
  entrypoint: [/sample-apiserver]

# The validation of container runtimes by their interface, cri-tools' critest: a
# program of tests, and stand-ins for the container images whose names are written
# in it, of any version of Kubernetes. A registry in the node serves them in the
# place of the "registries"; it knows images by their paths alone, so that pause is
# k8s.gcr.io's as well. "hard" links are as upstream's busybox has them: a spec hides
# one of its programs and goes on with the others.
cri:
  graph: critest
  test: sigs.k8s.io/cri-tools/cmd/critest
  estimate: 40s
  registries: [registry.k8s.io, k8s.gcr.io, gcr.io]
  images:
  - ref: registry.k8s.io/e2e-test-images/busybox:1.29-2
    standIn: Debian 12 with its busybox for what specs know the words of; pgrep and ipcs are those of procps and util-linux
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
    standIn: Debian 12's nginx instead of nginx 1.14, and busybox's grep, which takes all for text as the older one does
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
    extract:
    - {root: httpd, from: usr/sbin/apache2, path: /usr/local/bin/httpd}
    - {root: httpd, from: usr/lib/apache2/modules/mod_authz_core.so, path: /usr/local/apache2/modules/mod_authz_core.so}
    - {root: httpd, from: usr/lib/apache2/modules/mod_dir.so, path: /usr/local/apache2/modules/mod_dir.so}
    - {root: httpd, from: usr/lib/apache2/modules/mod_mpm_event.so, path: /usr/local/apache2/modules/mod_mpm_event.so}
    - {root: httpd, from: "usr/lib/{triplet}/libapr-1.so.0", path: "/usr/lib/{triplet}/libapr-1.so.0"}
    - {root: httpd, from: "usr/lib/{triplet}/libaprutil-1.so.0", path: "/usr/lib/{triplet}/libaprutil-1.so.0"}
    - {root: httpd, from: "lib/{triplet}/libexpat.so.1", path: "/usr/lib/{triplet}/libexpat.so.1"}
    files:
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
    cmd: [httpd, -D, FOREGROUND, -f, /usr/local/apache2/conf/httpd.conf]
  - ref: registry.k8s.io/e2e-test-images/nonewprivs:1.3
    standIn: upstream's program of a newer version, setuid root, in an image with nothing else in it
    files: [{component: nonewprivs, path: /usr/local/bin/nnp, mode: 0o4755}]
    cmd: [nnp]
  - ref: registry.k8s.io/pause:3.9
    standIn: the pause of kluster's nodes, compiled with Debian's compiler, beside a file that tells it apart
    files: # a layer of its own, since specs remove it, and CRI-O cannot where the last layer is a preloaded image's
    - {component: pause, path: /pause}
    - {path: /cri-tools, text: "pause for the specs of cri-tools\n"}
    user: "65535:65535"
    entrypoint: [/pause]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-predefined-group:latest
    standIn: Debian 12 with upstream's user and group instead of busybox with them
    root: tools
    append:
    - {path: etc/passwd, text: "default-user:x:1000:1000::/home/default-user:/bin/sh\n"}
    - {path: etc/group, text: "default-user:x:1000:\ngroup-defined-in-image:x:50000:default-user\n"}
    user: "1000"
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tag:test
    standIn: &marked upstream's file on the stand-in of busybox
    from: registry.k8s.io/e2e-test-images/busybox:1.29-2
    files: &tagged [{path: /test-image-tag, text: "test-image-tag\n"}]
  - ref: gcr.io/k8s-staging-cri-tools/test-image-tag:all
    standIn: *marked
    from: registry.k8s.io/e2e-test-images/busybox:1.29-2
    files: *tagged
  - ref: gcr.io/k8s-staging-cri-tools/test-image-latest:latest
    standIn: &alone upstream's file in an image with nothing else in it, since nothing runs in it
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
    standIn: &userOnly a file and upstream's user in an image with nothing else in it, since nothing runs in it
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
