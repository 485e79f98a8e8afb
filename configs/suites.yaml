# The suites available to "kluster e2e run".
#
# program   the test binary: "stock" is upstream's e2e.test, "node" its e2e_node.test, "cri" is
#           critest from cri-tools, and "package" is Go packages with Ginkgo specs, compiled for the run
# labels    a Ginkgo label filter; {drivers} expands to the storage drivers that the user names
# specs     exact spec names
# nodes     the number of nodes that must accept a pod without tolerations
# cluster   default flags for a cluster that is created for the run
# images    the images that the specs use in addition to pause (default: all conformance images)
# unusedImages  conformance images that are not loaded, because no version's specs use them
# since     the first Kubernetes version that the suite can run on (default: v1.25)
# leftOut   specs that never run; the report lists them, and they do not fail the run
# needImage  like leftOut, but only while the nodes cannot pull an image
# estimate  the run time with 2 CPUs and 8 processes; recorded timings override it

suites:
- name: conformance
  description: all specs required for Kubernetes certification, including Serial specs
  program: stock
  labels: Conformance
  nodes: 2
  complete: true # must cover the whole Kubernetes conformance list
  estimate: 32m # on one cluster
- name: node-conformance
  description: node conformance specs for the kubelet and the container runtime
  program: stock
  labels: "NodeConformance && !Flaky && Feature: isEmpty"
  nodes: 1
  estimate: 12m
- name: smoke
  description: a dozen conformance specs covering pods, networking, DNS, storage and workloads
  program: stock
  labels: Conformance && !Serial
  specs:
  - "[sig-api-machinery] AdmissionWebhook [Privileged:ClusterAdmin] should mutate configmap [Conformance]"
  - "[sig-apps] Deployment RollingUpdateDeployment should delete old pods and create new ones [Conformance]"
  - "[sig-apps] Job should create pods for an Indexed job with completion indexes and specified hostname [Conformance]"
  - "[sig-apps] ReplicaSet should serve a basic image on each replica with a public image [Conformance]"
  - "[sig-cli] Kubectl client Kubectl expose should create services for rc [Conformance]"
  - "[sig-network] DNS should provide DNS for services [Conformance]"
  - "[sig-network] Networking Granular Checks: Pods should function for intra-pod communication: http [NodeConformance] [Conformance]"
  - "[sig-network] Services should be able to create a functioning NodePort service [Conformance]"
  - "[sig-network] Services should serve a basic endpoint from pods [Conformance]"
  - "[sig-node] InitContainer [NodeConformance] should invoke init containers on a RestartNever pod [Conformance]"
  - "[sig-node] Pods should be submitted and removed [NodeConformance] [Conformance]"
  - "[sig-node] Pods should support remote command execution over websockets [NodeConformance] [Conformance]"
  - "[sig-storage] EmptyDir volumes should support (non-root,0644,default) [LinuxOnly] [NodeConformance] [Conformance]"
  - "[sig-storage] Projected combined should project all components that make up the projection API [Projection] [NodeConformance] [Conformance]"
  images: [agnhost, busybox, glibc-dns-testing]
  unusedImages: [sample-apiserver] # which takes long to compile
  nodes: 1
  estimate: 1m
- name: pull-request
  description: the selection of pull-kubernetes-e2e-kind, the job that gates Kubernetes' pull requests
  program: stock
  labels: "Feature: isEmpty && !Slow && !Disruptive && !Flaky && !Serial" # the job sets PARALLEL=true
  nodes: 2
- name: all
  description: every spec of the test binary, for filters that mean what they mean in Ginkgo
  program: stock
  labels: Flaky || !Flaky # without any filter, e2e.test skips the Flaky and Feature specs
  nodes: 1
- name: networkpolicy
  description: NetworkPolicy enforcement specs, except those for SCTP, which many kernels lack
  program: stock
  labels: "Feature: containsAny NetworkPolicy && !(Feature: containsAny SCTPConnectivity) && !Flaky"
  images: [agnhost]
  nodes: 1
  estimate: 5m
- name: csi
  description: Kubernetes storage specs, selected by each driver's capabilities
  program: stock
  labels: "Driver: containsAny {drivers} && !Disruptive && !Flaky"
  images: [agnhost, busybox]
  nodes: 2
  needImage:
  - match: should provision storage with any volume data source
    image: registry.k8s.io/sig-storage/hello-populator:v1.0.1
- name: kluster
  description: kluster's own specs, which create their own clusters
  program: package
  labels: gate || change
  packages: [test/cluster, test/ha, test/lifecycle, test/configs, test/kubeadm, test/e2erun]
  environment: {KLUSTER_INTEGRATION: "1"}
  makesClusters: true
  estimate: 8m

- name: upgrade
  description: workload and client availability during an upgrade to the next Kubernetes minor version
  program: package
  packages: [test/upgrade]
  environment: {KLUSTER_INTEGRATION: "1", KLUSTER_TEST_LIMITS: "1"}
  cluster: {control-planes: "3", workers: "1", kubernetes-version: v1.36}
  nodes: 1
  estimate: 15m

- name: cri
  description: cri-tools validation of a container runtime, in a node without Kubernetes
  program: cri
  oneNode: true
  cluster: {workers: "0"}
  nodes: 1
  estimate: 3m
  needImage:
  - match: 'Image Manager public image with digest'
    image: gcr.io/k8s-staging-cri-tools/test-image-digest@sha256:9700f9a2f5bf2c45f2f605a0bd3bce7cf37420ec9d3ed50ac2758413308766bf
  leftOut:
  - match: '\[k8s\.io\] AppArmor'
    reason: nodes run containers without AppArmor, because its profiles would be loaded into the host kernel

- name: node
  description: upstream's node suite for the kubelet and the container runtime, inside a node
  program: node
  since: v1.27 # older binaries lack --service-feature-gates
  labels: Flaky || !Flaky # see the suite "all"
  defaultLabels: NodeConformance && !Serial && !Slow && !Flaky # as in Kubernetes' pull request job
  oneNode: true
  cluster: {workers: "0"}
  nodes: 1
  leftOut:
  - match: 'Eviction|SystemNodeCriticalPod|LocalStorageCapacityIsolation|KubeletSeparateDiskGC'
    reason: it fills the disk, the memory or the process table, which the node shares with the host
  - match: 'OOMKiller for pod using more memory than node allocatable|Node Performance Testing|\] Density '
    reason: it uses up the memory or the CPUs, which the node shares with the host
  - match: '(?i)huge ?pages|Memory Manager'
    reason: it reserves huge pages in the host's kernel
  - match: '\[Feature:NodeSwap\]'
    reason: it fills the host's memory and swap space
  - match: AppArmor when running with AppArmor
    reason: nodes run containers without AppArmor, because its profiles would be loaded into the host kernel
  - match: NodeProblemDetector
    reason: it mounts the host's clock settings and kernel log, and source builds of the suite lack it

# Kubernetes specs that start so many pods that they stall all clusters on the host, and make other
# specs time out. They run one at a time, after all parallel specs. Some versions mark them Serial.
heavy:
- Garbage collector should keep the rc around until all its pods are deleted
- Garbage collector should not delete dependents that have both valid owner and owner that's waiting
- Garbage collector should orphan pods created by rc if delete options say so
- EmptyDir wrapper volumes should not cause race condition when used for configmaps

# Kubernetes specs that cannot pass with the stand-in for an image. They are reported as not run.
needUpstream:
- match: Aggregator Should be able to support the 1.17 Sample API Server
  image: registry.k8s.io/e2e-test-images/sample-apiserver:1.17.5
  reason: it needs upstream's sample-apiserver 1.17.5, and the spec does not grant the permissions that the newer stand-in needs
- match: should be able to pull from private registry|Ensure Credential Pulled Images
  image: "registry.k8s.io/e2e-test-images/agnhost:" # any tag
  reason: it pulls from a registry inside upstream's agnhost image, and the stand-in's registry is empty
- match: DNS should support configurable pod resolv.conf
  image: "registry.k8s.io/e2e-test-images/agnhost:"
  reason: it runs the CoreDNS inside upstream's agnhost image, which would add 75 MB to the stand-in

# Specs of the node suite that cannot pass on every host. They are left out if the probe fails in the node.
needHost:
- match: Summary API when querying /stats/summary should report resource usage
  probe: "! grep -q ':cpuacct:' /proc/self/cgroup"
  reason: the host mounts cgroup v1's cpuacct apart from cpu, so systemd does not count the runtime's CPU time
- match: ContainerMetrics .*should report container metrics
  probe: test ! -d /sys/fs/cgroup/blkio || grep -q '^[0-9]' /sys/fs/cgroup/blkio/blkio.throttle.io_serviced_recursive
  reason: the host's kernel counts no block I/O in cgroup v1
- match: PrivilegedPod .*should enable privileged commands
  probe: unshare --net ip link add probe type dummy
  reason: the host's kernel lacks the dummy network driver

# Kubernetes specs that start controllers with an image that kluster does not have. They would wait for
# many minutes, so a node pulls the image beforehand. If that fails and downloads are off, they are reported as not run.
needPull:
- {image: hostpathplugin, match: '\[Driver: csi-hostpath\]|CSI Mock|Volume metrics|MutableCSINodeAllocatableCount|\[DRA\] control plane|\[DRA\].*\[Feature:DynamicResourceAllocation\]'}
- {image: nfs-provisioner, match: '\[Driver: nfs3?\]'}
- {image: resource-consumer, match: '\[Feature:HPA'}

# Kubernetes specs that only turn on a check after the suite. If one is selected, every round, cluster and shard runs it.
sentinels:
- Invariant Metrics should enable checking invariant metrics

# Template for one suite per Kubernetes SIG that has specs for any cluster. {sig} is
# the SIG's label. Disruptive specs are excluded unless they are conformance specs.
sig:
  name: "{sig}"
  description: the {sig} specs that run on any cluster
  program: stock
  labels: "{sig} && !Flaky && Feature: isEmpty && (Conformance || !Disruptive)"
  nodes: 2
sigs: [api-machinery, apps, architecture, auth, cli, instrumentation, network, node, scheduling, storage, testing]
