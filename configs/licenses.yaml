# SPDX licenses and source URLs of the software in node images, for their third-party notices.
#
# "names" are components, graphs or releases of the catalog; a component's own name is tried
# first. "images" are repositories, as path.Match patterns; the first match is used.
# Debian packages need no entry.
- {license: Apache-2.0, source: "https://github.com/kluster-project/kluster", names: [kluster-node, kluster-containerd, kluster-images, kluster-csi],
  images: [ghcr.io/kluster-project/*]}
- {license: GPL-2.0-only, source: "https://www.busybox.net", images: [registry.k8s.io/e2e-test-images/busybox]}
- {license: BSD-2-Clause, source: "https://nginx.org", images: [registry.k8s.io/e2e-test-images/nginx]}
- {license: Apache-2.0, source: "https://github.com/kubernetes/kubernetes", names: [kubernetes, e2e, sample-apiserver],
  images: [registry.k8s.io/kube-*, registry.k8s.io/pause, registry.k8s.io/e2e-test-images/*, registry.k8s.io/build-image/*]}
- {license: Apache-2.0, source: "https://github.com/etcd-io/etcd", names: [etcd, etcd-tools], images: [registry.k8s.io/etcd]}
- {license: Apache-2.0, source: "https://github.com/coredns/coredns", names: [coredns], images: [registry.k8s.io/coredns/coredns]}
- {license: Apache-2.0, source: "https://github.com/containerd/containerd", names: [containerd, containerd-shim, containerd-shim-runc-v1]}
- {license: Apache-2.0, source: "https://github.com/opencontainers/runc", names: [runc]}
- {license: GPL-2.0-or-later AND LGPL-2.1-or-later, source: "https://github.com/containers/crun", names: [crun]}
- {license: Apache-2.0, source: "https://github.com/containernetworking/plugins", names: [cni-plugins]}
- {license: Apache-2.0, source: "https://github.com/kubernetes-sigs/cri-tools", names: [cri-tools]}
- {license: Apache-2.0, source: "https://github.com/moby/moby", names: [dockerd, docker-proxy]}
- {license: Apache-2.0, source: "https://github.com/docker/cli", names: [docker-cli]}
- {license: Apache-2.0, source: "https://github.com/Mirantis/cri-dockerd", names: [cri-dockerd]}
- {license: Apache-2.0, source: "https://github.com/cri-o/cri-o", names: [cri-o]}
- {license: Apache-2.0, source: "https://github.com/google/gvisor", names: [gvisor]}
- {license: Apache-2.0, source: "https://github.com/kata-containers/kata-containers", names: [kata]}
- {license: Apache-2.0 AND BSD-3-Clause, source: "https://github.com/cloud-hypervisor/cloud-hypervisor", names: [cloud-hypervisor]}
- {license: Apache-2.0 AND BSD-3-Clause, source: "https://gitlab.com/virtio-fs/virtiofsd", names: [virtiofsd]}
- {license: GPL-2.0-only WITH Linux-syscall-note, source: "https://www.kernel.org", names: [kata-kernel]}
# The root file system of a distribution, whose packages have many licenses.
- {license: NOASSERTION, source: "https://github.com/kata-containers/kata-containers", names: [kata-guest]}
- {license: Apache-2.0, source: "https://github.com/distribution/distribution", names: [distribution]}
- {license: Apache-2.0, source: "https://github.com/rancher/local-path-provisioner", names: [local-path-provisioner],
  images: [docker.io/rancher/local-path-provisioner]}
- {license: Apache-2.0, source: "https://github.com/metallb/metallb", names: [metallb], images: [quay.io/metallb/*]}
- {license: Apache-2.0, source: "https://github.com/kubernetes-sigs/metrics-server", names: [metrics-server], images: [registry.k8s.io/metrics-server/*]}
- {license: Apache-2.0, source: "https://github.com/kubernetes-sigs/kwok", names: [kwok], images: [registry.k8s.io/kwok/*]}
- {license: Apache-2.0, source: "https://github.com/flannel-io/flannel", names: [flannel], images: [ghcr.io/flannel-io/flannel]}
- {license: Apache-2.0, source: "https://github.com/projectcalico/calico", images: [quay.io/calico/*]}
- {license: MIT, source: "https://github.com/traefik/traefik", names: [traefik], images: [docker.io/library/traefik]}
- {license: Apache-2.0, source: "https://github.com/kubernetes-csi/external-provisioner", names: [csi-provisioner],
  images: [registry.k8s.io/sig-storage/csi-provisioner]}
- {license: Apache-2.0, source: "https://github.com/kubernetes-csi/external-resizer", names: [csi-resizer], images: [registry.k8s.io/sig-storage/csi-resizer]}
- {license: Apache-2.0, source: "https://github.com/kubernetes-csi/external-snapshotter", names: [csi-snapshotter],
  images: [registry.k8s.io/sig-storage/csi-snapshotter, registry.k8s.io/sig-storage/snapshot-controller]}
