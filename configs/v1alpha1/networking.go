package v1alpha1

// Networking configures the cluster's network. Subnets use CIDR notation, such as "10.244.0.0/16".
// With ipFamily dual, list one subnet per family, separated by a comma, with the primary family
// first.
type Networking struct {
	// Subnet for pod IPs. Default: 10.244.0.0/16, fd00:10:244::/56 or both, depending on ipFamily.
	PodSubnet string `json:"podSubnet,omitempty"`
	// Subnet for Service IPs. Default: 10.96.0.0/16, fd00:10:96::/112 or both, depending on
	// ipFamily.
	ServiceSubnet string `json:"serviceSubnet,omitempty"`
	// Subnet for node IPs. Default: a subnet that is not in use on the host.
	NodeSubnet string `json:"nodeSubnet,omitempty"`
	// Name of a Docker or Podman network to share with other clusters and containers. kluster creates
	// it if needed, and never removes it. Default: a network for this cluster alone.
	Network string `json:"network,omitempty" flag:"container network to share with other clusters (default: from --config, or the cluster's own)"`
	// IP family of nodes, pods and Services. Default: ipv4.
	IPFamily string `json:"ipFamily,omitempty" jsonschema:"enum=ipv4,enum=ipv6,enum=dual"`
	// Mode of kube-proxy; none disables kube-proxy. ipvs requires the ip_vs kernel module on the
	// host. Default: iptables.
	KubeProxyMode string `json:"kubeProxyMode,omitempty" jsonschema:"enum=iptables,enum=nftables,enum=ipvs,enum=none"`
	// Pod network: default for kluster's built-in network, none to install your own CNI plugin, or
	// the name of a network add-on. Default: default.
	CNI string `json:"cni,omitempty" jsonschema:"enum=default,enum=none,enum=flannel,enum=calico" flag:"pod network: default, none, flannel, calico (default: from --config, or the built-in network)"`
	// Load balancer that forwards API requests from the host to the control plane nodes. Default:
	// haproxy.
	APIBalancer string `json:"apiBalancer,omitempty" jsonschema:"enum=haproxy,enum=nginx,enum=keepalived" flag:"API load balancer: haproxy, nginx, keepalived (default: from --config, or haproxy)"`
	// Implementation of LoadBalancer Services: default for MetalLB, which starts when the first
	// such Service is created, or none to install your own. Default: default.
	LoadBalancer string `json:"loadBalancer,omitempty" jsonschema:"enum=default,enum=none"`
	// Host ports to forward to LoadBalancer Services, for hosts that cannot reach load balancer
	// IPs. Set containerPort to the Service port. TCP only. Default: none.
	LoadBalancerPorts []PortMapping `json:"loadBalancerPorts,omitempty"`
	// Host address on which the Kubernetes API listens. Default: 127.0.0.1, or ::1 in an IPv6
	// cluster.
	APIServerAddress string `json:"apiServerAddress,omitempty"`
	// Host port on which the Kubernetes API listens. With 0, kluster picks a free port and keeps it
	// for the life of the cluster. Default: 0.
	APIServerPort int `json:"apiServerPort,omitempty" jsonschema:"minimum=0,maximum=65535"`
	// DNS search domains of the nodes; an empty list clears them. Default: the host's search
	// domains.
	DNSSearch *[]string `json:"dnsSearch,omitempty"`
}

// Patches are merged into the configuration that kluster generates (RFC 7386: maps are merged,
// other values are replaced, null removes a field). As an exception, kubeadm's extraArgs,
// kubeletExtraArgs and certSANs lists are extended, and a flag is removed only by its name. An
// empty value keeps what other fields ask for, such as the settings of a hardened cluster.
type Patches struct {
	// Patches for kubeadm's configuration. Each must set the kind to patch: InitConfiguration,
	// ClusterConfiguration, JoinConfiguration, KubeletConfiguration or KubeProxyConfiguration.
	// Default: none.
	Kubeadm []Document `json:"kubeadm,omitempty"`
	// Patch for the KubeletConfiguration. Default: none.
	Kubelet Document `json:"kubelet,omitempty"`
	// Patch for the KubeProxyConfiguration. Default: none.
	KubeProxy Document `json:"kubeProxy,omitempty"`
	// TOML patches for containerd's configuration. Default: none.
	Containerd []string `json:"containerd,omitempty"`
	// Patch for Docker Engine's daemon.json, as YAML or JSON. Default: none.
	Docker Document `json:"docker,omitempty"`
	// TOML patches for CRI-O's crio.conf. Default: none.
	CRIO []string `json:"crio,omitempty"`
}
