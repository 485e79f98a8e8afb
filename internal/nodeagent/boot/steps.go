package boot

// Steps lists all boot steps in the order in which they must run.
var Steps = []Step{
	{
		Name: "user-namespace", Required: true, When: (*Machine).inUserNamespace,
		Why: "on a rootless node, the kubelet fails to set host sysctls, and missing cgroup controllers go unreported",
		Run: setUpUserNamespace,
	},
	{
		Name: "cgroup-mounts-writable", Required: true,
		Why: "without --privileged, cgroups are mounted read-only, so systemd and the container runtime cannot create cgroups",
		Run: makeCgroupsWritable,
	},
	{
		Name: "mount-setuid",
		Why:  "with userns-remap on the host, the mount binary is owned by another user and fails",
		Run:  fixMountBinaries,
	},
	{
		Name: "shared-mounts", Required: true,
		Why: "mount propagation does not work for pod volumes",
		Run: shareMounts,
	},
	{
		Name: "cgroup-v1-unscoped", When: sharesCgroupNamespace,
		Why: "the node's cgroups leak into the host's hierarchy, and kubelet statistics are missing",
		Run: scopeCgroups,
	},
	{
		Name: "cgroup-v1-misc", When: (*Machine).cgroupV1,
		Why: "systemd mounts controllers that runc or the kubelet cannot use, such as misc, and pods do not start",
		Run: hideControllers,
	},
	{
		Name: "cgroup-v1-unified", When: (*Machine).cgroupV1,
		Why: "systemd and the kubelet mistake a hybrid cgroup hierarchy for cgroup v2",
		Run: dropUnified,
	},
	{
		Name: "cgroup-v1-kubelet", Required: true, When: (*Machine).cgroupV1,
		Why: "the kubelet does not start without its root cgroup, and systemd removes an empty one",
		Run: createKubeletCgroup,
	},
	{
		Name: "booted-mark", Required: true,
		Why: "after a restart, the previous boot's marker file makes the node appear booted too early",
		Run: removeBootMarker,
	},
	{
		Name: "machine-id", Required: true,
		Why: "all nodes from one image share a machine-id, which the kubelet and network add-ons use to identify nodes",
		Run: setMachineID,
	},
	{
		Name: "product-files",
		Why:  "all nodes on a host share a DMI product UUID, so software treats them as one machine",
		Run:  hideProduct,
	},
	{
		Name: "uncovered-sysfs", When: (*Machine).hasProductFiles,
		Why: "pods with hostUsers: false do not start, because they cannot mount sysfs",
		Run: mountUncoveredSysfs,
	},
	{
		Name: "kernel-log",
		Why:  "the kubelet does not start without /dev/kmsg",
		Run:  provideKmsg,
	},
	{
		Name: "devices",
		Why:  "pods that use loop devices, VPNs or virtual machines cannot open their devices",
		Run:  provideDevices,
	},
	{
		Name: "kernel-parameters", Required: true,
		Why: "pod traffic is not forwarded, and pods cannot reach the container engine's DNS server on the loopback address",
		Run: setKernelParameters,
	},
	{
		Name: "inotify", Why: `with a few nodes on one kernel, systemd and the kubelet fail with "too many open files"`,
		Run: raiseInotifyLimits,
	},
	{
		Name: "addresses",
		Why:  "the container engine may assign a new address on restart, which breaks certificates and etcd membership",
		Run:  keepAddresses,
	},
	{
		Name: "iptables-alternative", Required: true,
		Why: "legacy and nft iptables rules get mixed, and neither backend sees the other's rules",
		Run: chooseIptables,
	},
	{
		Name: "dns",
		Why:  "pods cannot reach the container engine's DNS server, which listens on the node's loopback interface",
		Run:  exposeDNS,
	},
	{
		Name: "proxy-environment",
		Why:  "systemd services do not inherit the container's proxy variables, so image pulls fail",
		Run:  passProxy,
	},
	{
		Name: "authorities", Required: true, When: hasNewCAs,
		Why: "the node does not trust the extra CA certificates, so image pulls fail",
		Run: trustCAs,
	},
	{
		Name: "etcd-data", Required: true, When: etcdDataMoved,
		Why: "etcd loses acknowledged writes if the node restarts during an injected disk-full fault",
		Run: restoreEtcdData,
	},
	{
		Name: "emptydir-writers",
		Why:  "init containers run again over their emptyDir volumes, so a checkpoint may take the data for their output",
		Run:  preserveEmptyDirs,
	},
	{
		Name: "transactions", Required: true,
		Why: "after an interrupted swap or local build, the node runs the new binaries or a mix of old and new",
		Run: rollBackTransactions,
	},
	{
		Name: "static-pods", Required: true, When: (*Machine).isControlPlane,
		Why: "the kubelet checks only every 20 seconds whether the static pod directory has been created",
		Run: createManifestsDir,
	},
	{
		Name: "manifests",
		Why:  "a static pod whose restart was interrupted does not start, and an interrupted test pod does",
		Run:  tidyManifests,
	},
	{
		Name: "virtual-address", Required: true, When: (*Machine).sharesAddress,
		Why: "the API's virtual address does not fail over when a control plane dies",
		Run: shareAddress,
	},
	{
		Name: "runtime-configuration", Required: true,
		Why: "the container runtime's config does not match the cgroup version, capabilities and user patches",
		Run: configureRuntime,
	},
	{
		Name: "kubelet-runtime", Required: true,
		Why: "after an interrupted runtime swap, the kubelet uses the wrong container runtime",
		Run: setKubeletRuntime,
	},
	{
		Name: "host-node", Required: true, When: (*Machine).inPod,
		Why: "on a node that runs as a pod, the kubelet uses the wrong cgroup driver and ignores that pod's resource limits",
		Run: configureKubeletInPod,
	},
	{
		Name: "pod-network-configuration", Required: true,
		Why: "the kubelet finds no CNI config at startup, so the node becomes Ready seconds later",
		Run: configurePodNetwork,
	},
}
