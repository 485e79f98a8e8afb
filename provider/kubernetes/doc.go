// Package kubernetes implements provider.Provider with pods as nodes. The pods run in an existing
// Kubernetes cluster, called the host cluster, where each kluster cluster has its own namespace.
//
// A node consists of a single-replica StatefulSet, a PVC for its disk, a Secret for its files and a
// ConfigMap (the "record") for its state. The load balancer is a Service. Inside the pod,
// internal/nodeagent/podagent takes the place of a container engine.
//
// This package is not an API: it changes without notice.
//
// A pod starts with "kluster-node pod init", which mounts the root file system as an overlay of the image and
// the PVC, creates a cgroup namespace, and finds its VXLAN peers through the headless Service "nodes". The
// node then boots as in Docker. ConfigMaps record nodes, the network, locks, faults and leases. A node's
// Secret holds the files that kluster reads and writes while the node is down.
//
// When host nodes are drained, a PodDisruptionBudget allows only one control plane to be evicted at a time. A
// node whose PVC is on a local disk waits for that host node to return. If a host node dies, its pods are
// replaced only after Kubernetes has removed them.
//
// Nodes never receive your password or personal access token. They receive a registry token only if it is a
// JWT limited to pulls from that repository; otherwise they pull anonymously. If the pull fails or there is
// no registry, kluster sends the layers to each node through the host cluster's API server.
//
// Some registries, such as Docker Hub, do not support nested repository names. With those, push the node
// image yourself and pass it with --image.
package kubernetes
