# The versions of Kubernetes an image can be built for, newest first, each with
# the etcd, CoreDNS and pause that its kubeadm defaults to, and the test images
# that its e2e suite asks for (test/utils/image/manifest.go). The first is the
# default. "go run ./node-image/modgen -propose VERSION" prints a row. "conformance" says that all images of its conformance tests are in the
# table, "without" names graphs that cannot be built for a version. "tested" lists what has been run on clusters of it.
# Any other version from v1.25 on is downloaded, and takes the rest from the nearest row.
kubernetes:
- version: v1.37.3
  tested: [integration, conformance, upgrade]
  versions: {etcd: v3.7.0, etcd-tools: v3.7.1, coredns: v1.14.6, pause: "3.10.2", agnhost: "2.66.1", busybox: 1.37.0-2,
    agnhost-previous: "2.55", nginx: 1.27.0-2, dns-testing: "glibc-dns-testing:2.1.1", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4"}
  conformance: true
- version: v1.36.8
  tested: [upgrade]
  versions: {etcd: v3.6.8, etcd-tools: v3.6.8, coredns: v1.14.2, pause: "3.10.2", agnhost: "2.66.1", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.15-4, dns-testing: "glibc-dns-testing:2.0.0", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4"}
  conformance: true
- version: v1.36.3
  tested: [conformance, chaos]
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
- version: v1.30.14 # the module proxy does not serve sample-apiserver of v0.30.14
  tested: [create]
  without: [e2e]
  versions: {etcd: v3.5.15, etcd-tools: v3.5.15, coredns: v1.11.3, pause: "3.9", agnhost: "2.47", busybox: 1.36.1-1}
- version: v1.29.15
  tested: [create]
  without: [e2e]
  versions: {etcd: v3.5.16, etcd-tools: v3.5.16, coredns: v1.11.1, pause: "3.9", agnhost: "2.47", busybox: 1.36.1-1}
- version: v1.28.15
  tested: [create]
  without: [e2e]
  versions: {etcd: v3.5.15, etcd-tools: v3.5.15, coredns: v1.10.1, pause: "3.9", agnhost: "2.47", busybox: 1.29-4}
- version: v1.27.16
  tested: [create]
  without: [e2e]
  versions: {etcd: v3.5.12, etcd-tools: v3.5.12, coredns: v1.10.1, pause: "3.9", agnhost: "2.47", busybox: 1.29-4}
- version: v1.26.15 # the modules in "staging" differ from those of v1.26.15 in go.mod and go.sum alone
  tested: [create]
  staging: {k8s.io/controller-manager: v0.26.13, k8s.io/kube-controller-manager: v0.26.13, k8s.io/kube-proxy: v0.26.13}
  without: [e2e]
  versions: {etcd: v3.5.10, etcd-tools: v3.5.10, coredns: v1.9.3, pause: "3.9", agnhost: "2.43", busybox: 1.29-4}
- version: v1.25.0 # its specs have no labels, by which suites are chosen, and its ginkgo lacks what kluster's main is made of
  without: [e2e]
  versions: {etcd: v3.5.4, etcd-tools: v3.5.4, coredns: v1.9.3, pause: "3.8", agnhost: "2.39", busybox: 1.29-2}
- version: v1.23.17 # as v1.25.0; the last minor version with dockershim
  without: [e2e]
  schema: k8s.io/kube-openapi/cmd/openapi-gen # makes the schema of the API, which its module lacks
  versions: {etcd: v3.5.6, etcd-tools: v3.5.6, coredns: v1.8.6, pause: "3.6", agnhost: "2.39", busybox: 1.29-2}
