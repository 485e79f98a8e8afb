# The Kubernetes versions that can be built from source: the default, and then the others, newest first.
# "go run ./node-image/modgen -propose VERSION" prints a new row.
#   versions     kubeadm's default etcd, CoreDNS and pause, and the e2e test images (test/utils/image/manifest.go)
#   conformance  the catalog has all images that the version's conformance tests use
#   staging      neighbouring patch releases for the k8s.io modules that the module proxy does not serve;
#                suiteStaging is for those that only e2e.test needs
#   without      graphs that cannot be built for the version
#   tested       test suites that have been run against the version
# Any other version from v1.25 on is downloaded, and takes its settings from the nearest row.
kubernetes:
- version: v1.37.3
  tested: [integration, conformance, upgrade]
  versions: {etcd: v3.7.0, etcd-tools: v3.7.1, coredns: v1.14.6, pause: "3.10.2", agnhost: "2.66.1", busybox: 1.37.0-2,
    agnhost-previous: "2.55", nginx: 1.27.0-2, dns-testing: "glibc-dns-testing:2.1.1", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4",
    sample-apiserver-image: 1.29.2, nginx-new: 1.28.0-2, nonroot: "1.5", regression-issue: "1.5", distroless-iptables: v0.9.10}
  conformance: true
- version: v1.38.0 # compiling it needs Go 1.27
  tested: [conformance, upgrade]
  versions: {etcd: v3.7.3, etcd-tools: v3.7.3, coredns: v1.15.0, pause: "3.10.2", agnhost: "2.68.0", busybox: 1.38.0-1,
    agnhost-previous: "2.55", nginx: 1.27.0-2, dns-testing: "glibc-dns-testing:2.1.1", nautilus: "1.10.0", kitten: "1.10", nonewprivs: "1.4",
    sample-apiserver-image: 1.33.8, nginx-new: 1.28.0-2, nonroot: 1.6.0, regression-issue: "1.5"}
  conformance: true
- version: v1.36.8
  tested: [upgrade]
  versions: {etcd: v3.6.8, etcd-tools: v3.6.8, coredns: v1.14.2, pause: "3.10.2", agnhost: "2.66.1", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.15-4, dns-testing: "glibc-dns-testing:2.0.0", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4",
    sample-apiserver-image: 1.29.2, nginx-new: 1.27-0, nonroot: "1.5", regression-issue: "1.4", distroless-iptables: v0.9.10}
  conformance: true
- version: v1.36.3
  tested: [conformance, chaos]
  versions: {etcd: v3.6.8, etcd-tools: v3.6.8, coredns: v1.14.2, pause: "3.10.2", agnhost: "2.63.0", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.15-4, dns-testing: "glibc-dns-testing:2.0.0", nautilus: "1.8", kitten: "1.8", nonewprivs: "1.4",
    sample-apiserver-image: 1.29.2, nginx-new: 1.27-0, nonroot: "1.5", regression-issue: "1.4", distroless-iptables: v0.9.6}
  conformance: true
- version: v1.35.12
  versions: {etcd: v3.6.6, etcd-tools: v3.6.6, coredns: v1.13.1, pause: "3.10.1", agnhost: "2.59", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.14-4, dns-testing: "jessie-dnsutils:1.7", nautilus: "1.7", nonewprivs: "1.3",
    sample-apiserver-image: 1.29.2, nginx-new: 1.15-4, nonroot: "1.4", regression-issue: "1.4", distroless-iptables: v0.9.10}
  conformance: true
- version: v1.35.4
  versions: {etcd: v3.6.6, etcd-tools: v3.6.6, coredns: v1.13.1, pause: "3.10.1", agnhost: "2.59", busybox: 1.37.0-1,
    agnhost-previous: "2.55", nginx: 1.14-4, dns-testing: "jessie-dnsutils:1.7", nautilus: "1.7", nonewprivs: "1.3",
    sample-apiserver-image: 1.29.2, nginx-new: 1.15-4, nonroot: "1.4", regression-issue: "1.4", distroless-iptables: v0.8.9}
  conformance: true
- version: v1.34.4
  versions: {etcd: v3.6.5, etcd-tools: v3.6.5, coredns: v1.12.1, pause: "3.10.1", agnhost: "2.56", busybox: 1.37.0-1}
- version: v1.33.13 # the module proxy does not serve etcdctl and etcdutl v3.5.24
  tested: [smoke]
  suiteStaging: {k8s.io/sample-apiserver: v0.33.5}
  versions: {etcd: v3.5.24, etcd-tools: v3.5.21, coredns: v1.12.0, pause: "3.10", agnhost: "2.53", busybox: 1.36.1-1,
    nginx: 1.14-4, httpd: 2.4.38-4, httpd-new: 2.4.39-4, dns-testing: "jessie-dnsutils:1.7", nautilus: "1.7", nonewprivs: "1.3",
    sample-apiserver-image: 1.29.2, etcd-in-specs: 3.5.21}
  conformance: true
- version: v1.32.13 # for etcd-tools, see v1.33.13; the "staging" module differs from v0.32.13 only in go.mod
  without: [e2e]
  staging: {k8s.io/endpointslice: v0.32.12}
  versions: {etcd: v3.5.24, etcd-tools: v3.5.21, coredns: v1.11.3, pause: "3.10", agnhost: "2.53", busybox: 1.36.1-1}
- version: v1.31.14 # see v1.32.13
  without: [e2e]
  staging: {k8s.io/endpointslice: v0.31.13, k8s.io/kube-controller-manager: v0.31.13, k8s.io/kube-scheduler: v0.31.13, k8s.io/kube-proxy: v0.31.11}
  versions: {etcd: v3.5.24, etcd-tools: v3.5.21, coredns: v1.11.3, pause: "3.10", agnhost: "2.53", busybox: 1.36.1-1}
- version: v1.30.14
  tested: [create, smoke]
  suiteStaging: {k8s.io/sample-apiserver: v0.30.6}
  versions: {etcd: v3.5.15, etcd-tools: v3.5.15, coredns: v1.11.3, pause: "3.9", agnhost: "2.47", busybox: 1.36.1-1,
    nginx: 1.14-4, httpd: 2.4.38-4, httpd-new: 2.4.39-4, dns-testing: "jessie-dnsutils:1.7", nautilus: "1.7", nonewprivs: "1.3",
    sample-apiserver-image: 1.29.2}
  conformance: true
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
- version: v1.26.15 # the "staging" modules differ from v0.26.15 only in go.mod and go.sum
  tested: [create]
  staging: {k8s.io/controller-manager: v0.26.13, k8s.io/kube-controller-manager: v0.26.13, k8s.io/kube-proxy: v0.26.13}
  without: [e2e]
  versions: {etcd: v3.5.10, etcd-tools: v3.5.10, coredns: v1.9.3, pause: "3.9", agnhost: "2.43", busybox: 1.29-4}
- version: v1.25.0
  tested: [smoke, conformance]
  commit: a866cbe2e5bbaa01cfd5e969aa3e033f3282a8a2 # a conformance spec checks that the binaries report one
  versions: {etcd: v3.5.4, etcd-tools: v3.5.4, coredns: v1.9.3, pause: "3.8", agnhost: "2.40", busybox: 1.29-2,
    nginx: 1.14-2, httpd: 2.4.38-2, httpd-new: 2.4.39-2, dns-testing: "jessie-dnsutils:1.5", nautilus: "1.5", nonewprivs: "1.3",
    sample-apiserver-image: 1.17.5}
  conformance: true
- version: v1.23.17 # the last minor version with dockershim; its e2e suite uses Ginkgo 1
  without: [e2e]
  schema: k8s.io/kube-openapi/cmd/openapi-gen # generates the OpenAPI schema, which this version's module lacks
  versions: {etcd: v3.5.6, etcd-tools: v3.5.6, coredns: v1.8.6, pause: "3.6", agnhost: "2.39", busybox: 1.29-2}
