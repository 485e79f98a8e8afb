// Package ecosystem_test runs unmodified third-party software on three-node clusters.
//
// Each spec compiles a pinned Go module with that module's own go.mod, keeps the binaries in bin/ecosystem,
// and packs them into images named kluster.test/....
//
//   - Helm v4.3.2: Installs, upgrades, rolls back and uninstalls the chart from "helm create".
//   - Kubebuilder v4.16.0: A scaffolded operator passes its own "make test-e2e", with kluster as "kind". The
//     manager is compiled on the host, cert-manager is skipped, and an admission policy gives the test's curl
//     pod a preloaded image.
//   - Test an operator: The guide's commands and tests pass, also after a change to the operator, on one
//     cluster. The manager is compiled on the host, and cert-manager is the version below.
//   - controller-runtime v0.19, v0.23, v0.25: A module gains one requirement from klustertest/v2, and its
//     plain and Ginkgo tests pass.
//   - Chainsaw v0.2.12: Three tests pass twice through "kluster pool run". One empty method is added, because
//     this version does not compile with Go 1.26.
//   - cert-manager v1.11.5: A CA issuer signs a certificate before and after a snapshot restore. This is the
//     newest minor version whose Go module includes its binaries.
//   - Prometheus v3.16.0: Scrapes the API servers, controller managers, schedulers, etcd, kube-proxy,
//     kubelets and cAdvisor. Built with Kubernetes service discovery only. A patch exposes the ports that
//     kubeadm binds to 127.0.0.1.
//   - Cilium v1.20.5: The example passes the smoke suite and a reset, connects pods across nodes and enforces
//     a CiliumNetworkPolicy. Uses Debian's clang and iptables, and keeps kube-proxy. It has no Envoy, and so
//     no L7 policies.
//   - kind's Go library v0.30.0 and v0.33.0, and ko v0.19.1 (in the "kind" suite): The library lists a
//     "kluster kind" cluster, reads both kubeconfigs, loads an image and exports logs. A pod runs what ko
//     publishes to kind.local. If the engine rejects "docker exec --privileged", a wrapper removes that flag.
package ecosystem_test
