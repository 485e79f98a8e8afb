# Config for the deb and rpm packages. release.sh sets the variables.
name: kluster
arch: ${ARCH}
version: ${VERSION}
maintainer: The kluster project <kluster-project@users.noreply.github.com>
homepage: https://github.com/kluster-project/kluster
license: Apache-2.0
section: admin
description: |
  Real multi-node Kubernetes clusters on one Docker engine
  Upstream binaries, kubeadm's own layout, highly available from the start.
contents:
- {src: "${ROOT}/bin/kluster", dst: /usr/bin/kluster, expand: true}
- {src: "${ROOT}/share/**", dst: /usr/share, expand: true}
# Debian's zsh uses a different directory.
- {src: ../site-functions/_kluster, dst: /usr/share/zsh/vendor-completions/_kluster, type: symlink, packager: deb}
overrides:
  deb:
    recommends: [docker.io | docker-ce]
rpm:
  buildhost: localhost
