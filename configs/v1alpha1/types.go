package v1alpha1

// A field with a "flag" tag is also a flag of "kluster create". The tag is its usage text.

// Cluster is the configuration of a cluster. Only apiVersion and kind are required.
type Cluster struct {
	// Must be kluster.dev/v1alpha1.
	APIVersion string `json:"apiVersion" jsonschema:"enum=kluster.dev/v1alpha1"`
	// Must be Cluster.
	Kind string `json:"kind" jsonschema:"enum=Cluster"`
	// Name of the cluster: lowercase letters, digits, hyphens and dots. Node names start with it.
	// Default: kluster.
	Name string `json:"name,omitempty" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$,maxLength=47"`
	// Kubernetes version: a full version such as "v1.36.1", a minor version such as "v1.36", or a
	// label such as "stable". Default: the default version that "kluster get versions" shows.
	KubernetesVersion string `json:"kubernetesVersion,omitempty" jsonschema:"example=v1.36.3"`
	// Node image, unless a node sets its own. Default: the image that "kluster build node-image"
	// builds for the Kubernetes version.
	Image string `json:"image,omitempty"`
	// How to get the node image: use one that the container engine already has (engine), pull a
	// published one (registry), or build it from upstream's release binaries (release) or from
	// source code (source). Default: the fastest one available.
	ImageFrom string `json:"imageFrom,omitempty" jsonschema:"enum=engine,enum=registry,enum=release,enum=source" flag:"source of the node image: engine, registry, release, source (default: the fastest available)"`
	// Container runtime, unless a node sets its own. It may have a version, as in containerd@1.7.
	// Default: containerd.
	Runtime string `json:"runtime,omitempty" jsonschema:"enum=containerd,enum=cri-dockerd,enum=cri-o,enum=dockershim,pattern=^[a-z-]+[@+].+$"`
	// OCI runtime, unless a node sets its own. runc and crun may have a version, as in runc@1.2.
	// With runsc, pods that use the RuntimeClass gvisor run in gVisor, and all other pods use runc.
	// kata works the same way and requires /dev/kvm. Default: runc.
	OCIRuntime string `json:"ociRuntime,omitempty" jsonschema:"enum=runc,enum=crun,enum=runsc,enum=kata,pattern=^(runc|crun)@.+$"`
	// Trades durability for speed: etcd skips fsync. The cluster may not survive a power failure or a
	// host crash, but killing a node still loses no data. Default: false.
	Ephemeral *bool `json:"ephemeral,omitempty" flag:"faster and lighter for CI: no etcd fsync"`
	// Enables stricter security settings: the Pod Security "baseline" level in namespaces that set
	// no other level, encryption of Secrets in etcd, verification of kubelet certificates, and
	// anonymous access to health endpoints only. Default: false.
	Hardened *bool `json:"hardened,omitempty" flag:"enable Pod Security baseline, Secret encryption and kubelet certificate checks"`
	// Turns off kluster's tuning, so that the cluster differs from one
	// created by kubeadm only where running in containers requires it. See
	// docs/differences.md. Default: false.
	KubeadmDefaults *bool `json:"kubeadmDefaults,omitempty" flag:"turn off kluster's tuning and use kubeadm's defaults; slower to create"`
	// Runs nodes as privileged containers with access to all host devices, as kind does. Default:
	// false.
	Privileged *bool `json:"privileged,omitempty" flag:"run nodes as privileged containers with access to all host devices, as kind does"`
	// Nodes of the cluster, at most 32. At least one must be a control plane node.
	// Default: one control plane node.
	Nodes []Node `json:"nodes,omitempty" jsonschema:"maxItems=32"`
	// Number of additional nodes simulated by kwok. Pods that tolerate their taint are scheduled
	// there and reported as running, but run no containers. Default: 0.
	SimulatedNodes *int `json:"simulatedNodes,omitempty" jsonschema:"minimum=0,maximum=10000" flag:"number of additional nodes simulated by kwok, for testing schedulers and controllers"`
	// Network settings. Default: see each field.
	Networking Networking `json:"networking,omitzero"`
	// Local registry, caches, mirrors and registry credentials. Default: none.
	Registries Registries `json:"registries,omitzero"`
	// Absolute host paths of PEM files with additional CA certificates. The kubelet, the container
	// runtime and other processes on the nodes trust them; pods do not. Default: none.
	CertificateAuthorities []string `json:"certificateAuthorities,omitempty"`
	// HTTP proxy for the nodes; {} disables it. Default: the host's proxy, from the container
	// engine's client configuration or the standard environment variables.
	Proxy *Proxy `json:"proxy,omitempty"`
	// Kubernetes feature gates to set on all components. Default: none.
	FeatureGates map[string]bool `json:"featureGates,omitempty"`
	// API versions and resources to enable or disable with kube-apiserver's --runtime-config flag,
	// such as "api/all": "true". Default: none.
	RuntimeConfig map[string]string `json:"runtimeConfig,omitempty"`
	// Configuration patches for all nodes. Default: none.
	Patches Patches `json:"patches,omitzero"`
	// Add-ons to install, along with their dependencies. "kluster addon list" shows the names.
	// Default: none.
	Addons []string `json:"addons,omitempty" jsonschema:"example=metrics-server"`
	// Images, manifests and Helm charts to install after the add-ons. Default: none.
	Prepare Prepare `json:"prepare,omitzero"`
}

// Node describes one node, or several identical nodes if count is set.
type Node struct {
	// Role of the node. Default: control-plane.
	Role string `json:"role,omitempty" jsonschema:"enum=control-plane,enum=worker"`
	// Number of nodes to create with these settings. Default: 1.
	Count *int `json:"count,omitempty" jsonschema:"minimum=1,maximum=32"`
	// Kubelet version of a worker, at most three minor versions older than the cluster. Default:
	// the cluster's version.
	KubernetesVersion string `json:"kubernetesVersion,omitempty" jsonschema:"example=v1.34.4"`
	// Node image. Default: the cluster's image.
	Image string `json:"image,omitempty"`
	// Container runtime. Default: the cluster's runtime.
	Runtime string `json:"runtime,omitempty" jsonschema:"enum=containerd,enum=cri-dockerd,enum=cri-o,enum=dockershim,pattern=^[a-z-]+[@+].+$"`
	// OCI runtime. Default: the cluster's ociRuntime.
	OCIRuntime string `json:"ociRuntime,omitempty" jsonschema:"enum=runc,enum=crun,enum=runsc,enum=kata,pattern=^(runc|crun)@.+$"`
	// Additional labels for the Node object. Default: none.
	Labels map[string]string `json:"labels,omitempty"`
	// Taints for the Node object; an empty list means no taints. Default:
	// node-role.kubernetes.io/control-plane:NoSchedule on control plane nodes if the cluster has
	// workers, otherwise none.
	Taints []Taint `json:"taints,omitzero"`
	// CPU limit, such as 2, "1.5" or "500m". Default: no limit.
	CPUs Number `json:"cpus,omitempty"`
	// Memory limit, such as "2Gi" or "512Mi". Default: no limit.
	Memory string `json:"memory,omitempty" jsonschema:"example=2Gi"`
	// Host paths to mount into the node. Default: none.
	ExtraMounts []Mount `json:"extraMounts,omitempty"`
	// Host devices for the node and its pods: paths in /dev, or CDI names such as
	// nvidia.com/gpu=all. Default: none.
	Devices []string `json:"devices,omitempty" jsonschema:"example=/dev/kvm"`
	// Ports of the node container to publish on the host. A fixed hostPort cannot be combined with
	// a count above 1. Default: none.
	ExtraPortMappings []PortMapping `json:"extraPortMappings,omitempty"`
	// Environment variables for the node's systemd services. Default: the host's proxy variables.
	Env map[string]string `json:"env,omitempty"`
	// Configuration patches for this node, applied after the cluster's patches. As with kubeadm, the
	// first control plane node's patches for ClusterConfiguration, the kubelet and kube-proxy apply to
	// the whole cluster. Other nodes cannot patch ClusterConfiguration or kube-proxy. Default: none.
	Patches Patches `json:"patches,omitzero"`
}

// Taint keeps pods off a node unless they tolerate it.
type Taint struct {
	// Taint key, such as example.com/dedicated. Required.
	Key string `json:"key"`
	// Taint value. Default: empty.
	Value string `json:"value,omitempty"`
	// Effect on pods that do not tolerate the taint. Required.
	Effect string `json:"effect" jsonschema:"enum=NoSchedule,enum=PreferNoSchedule,enum=NoExecute"`
}

// Mount mounts a host path into a node.
type Mount struct {
	// Absolute path on the host, which must exist. Required.
	HostPath string `json:"hostPath"`
	// Absolute path in the node. Required.
	ContainerPath string `json:"containerPath"`
	// Whether the mount is read-only. Default: false.
	ReadOnly bool `json:"readOnly,omitempty"`
	// Whether to relabel the host files so that SELinux lets the node access them. Default: false.
	SELinuxRelabel bool `json:"selinuxRelabel,omitempty"`
	// Mount propagation between the host and the node, as for a pod's volumeMounts. Default: None.
	Propagation string `json:"propagation,omitempty" jsonschema:"enum=None,enum=HostToContainer,enum=Bidirectional"`
}

// PortMapping publishes a port of a node container on the host.
type PortMapping struct {
	// Port in the node. Required.
	ContainerPort int `json:"containerPort" jsonschema:"minimum=1,maximum=65535"`
	// Port on the host. With 0, kluster picks a free port. Default: 0.
	HostPort int `json:"hostPort,omitempty" jsonschema:"minimum=0,maximum=65535"`
	// Host address to listen on. Default: 127.0.0.1, or ::1 in an IPv6 cluster.
	ListenAddress string `json:"listenAddress,omitempty"`
	// TCP, UDP or SCTP. Default: TCP.
	Protocol string `json:"protocol,omitempty" jsonschema:"enum=TCP,enum=UDP,enum=SCTP"`
}

// Number is a number that may also be written as a string ("1.5").
type Number string

// Document holds the text of a YAML mapping, which may be written inline or as a string.
type Document string
