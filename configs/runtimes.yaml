# The known versions of the runtimes' products besides the default of downloads. That is the version of the
# graph in components.yaml, unless releases.yaml has another. A minor version such as containerd@1.7 means the
# first row that matches, so list the newest first. Other releases are downloaded if they can be verified.
# internal/spec/cri/series.go says how the versions differ.
#   followsKubernetes  makes downloads match Kubernetes' minor version, except for the default Kubernetes
#   debian             is the version of a source build, for a product without a graph
#   source             can be compiled; "go run ./node-image/modgen" pins its modules
#   module             replaces the graph's module path
#   stamp              adds to the graph's linker values
runtimes:
- name: containerd
  versions:
  - {version: v2.3.9}
  - {version: v2.2.10}
  - {version: v2.1.9, source: true}
  - {version: v2.0.15}
  - {version: v1.7.36, source: true, module: github.com/containerd/containerd}
- name: cri-o
  followsKubernetes: true
  versions:
  - {version: v1.38.0}
  - {version: v1.37.5}
  - {version: v1.35.6}
  - {version: v1.34.11}
  - {version: v1.33.12}
  - {version: v1.32.13}
  - {version: v1.31.13}
  - {version: v1.30.13}
- name: cri-dockerd
  versions:
  - {version: v0.4.3}
  - {version: v0.3.26}
- name: docker
  versions:
  - {version: v27.3.1, source: true}
  - {version: v26.1.4}
  - {version: v25.0.4}
- name: runc
  versions:
  - {version: v1.4.5}
  - {version: v1.3.7}
  - {version: v1.2.9, source: true, stamp: &runc-stamp {main.version: "{number}"}}
  - {version: v1.2.6, source: true, stamp: *runc-stamp}
  - {version: v1.1.15, source: true, stamp: *runc-stamp}
- name: crun
  debian: v1.8.1
  versions:
  - {version: v1.29.1}
  - {version: v1.17.0}
  - {version: v1.16.1}
  - {version: v1.8.1}
