// Package cluster knows what clusters there are. The packages below it have a verb each, or
// a part that several verbs share (internal/archtest lists these), and internal/clusters
// joins them. None knows what nodes are made of: that is a provider.Provider.
//
// A cluster's state lives in the labels of its objects and in its nodes, never
// in a file on the host.
package cluster

import (
	"context"
	"net/http"
	"slices"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// Manager works on the clusters of one provider.
type Manager struct {
	Provider   provider.Provider
	Reporter   status.Reporter
	CacheDir   string
	Program    string
	Clients    func(conf []byte) (kubernetes.Interface, dynamic.Interface, error)
	Repository string                           // see Options
	LookupEnv  func(name string) (string, bool) // see Options
	Readyz     func(ctx context.Context, client *http.Client, server string) error
}

// Options of a Manager.
type Options struct {
	// Reporter hears the steps of long work.
	Reporter status.Reporter
	// CacheDir holds built components and the logs of failed creates.
	CacheDir string
	// Images is the repository where published node images lie ("ghcr.io/kluster-project/node");
	// "" for none.
	Images string
	// Program is the path of the kluster program, which guards faults that nodes do not
	// undo themselves; without it there are none of these.
	Program string
	// LookupEnv reads the download settings. If it is nil, nothing is downloaded from upstream.
	LookupEnv func(name string) (string, bool)
}

// New returns a Manager.
func New(p provider.Provider, o Options) *Manager {
	return &Manager{Provider: p, Reporter: o.Reporter, CacheDir: o.CacheDir, Program: o.Program, Repository: o.Images, LookupEnv: o.LookupEnv, Clients: clientsOf, Readyz: readyz}
}

// ImageStore is where this machine's images are.
func (m *Manager) ImageStore() provider.ImageStore { return m.Provider.Abilities().Images }

// HostCluster is the one whose pods the nodes are; nil on an engine.
func (m *Manager) HostCluster() provider.HostCluster { return m.Provider.Abilities().HostCluster }

// ContextOf is the kubeconfig context of a cluster.
func (m *Manager) ContextOf(names naming.Scheme, cluster string) string {
	if h := m.HostCluster(); h != nil {
		return naming.Hosted(cluster, h.Name())
	}
	return names.Context(cluster)
}

// contextsOf are all that a cluster of this name can have, that of kluster's names first.
func (m *Manager) contextsOf(cluster string) []string {
	return slices.Compact([]string{m.ContextOf(naming.Kluster, cluster), m.ContextOf(naming.Kind, cluster)})
}

// Summary is what a create leaves.
type Summary struct {
	Name       string        `json:"name"`
	Kubernetes string        `json:"kubernetesVersion"`
	Runtime    string        `json:"runtime"`
	CNI        string        `json:"cni"` // the pod network
	Image      string        `json:"image"`
	Server     string        `json:"server"`  // "https://127.0.0.1:40123"
	Context    string        `json:"context"` // of the kubeconfig
	Kubeconfig string        `json:"kubeconfig"`
	Nodes      []NodeInfo    `json:"nodes"`
	Addons     []string      `json:"addons,omitempty"`
	Notes      []string      `json:"notes,omitempty"`
	Took       time.Duration `json:"-"`
	Seconds    float64       `json:"seconds"`
}

// Info is a cluster as it is now.
type Info struct {
	Name       string     `json:"name"`
	Kubernetes string     `json:"kubernetesVersion"`
	Runtime    string     `json:"runtime"` // several with commas
	Status     string     `json:"status"`  // "running", "stopped", "paused", "degraded", "creating", "incomplete", "unknown"
	Server     string     `json:"server"`
	Created    time.Time  `json:"created"`
	Ephemeral  bool       `json:"ephemeral"`     // made to be lost in a power cut of the host
	CNI        string     `json:"cni,omitempty"` // the pod network that it was made with; older clusters do not say
	Nodes      []NodeInfo `json:"nodes"`
}

// NodeInfo is one machine of a cluster, the load balancer included.
type NodeInfo struct {
	Cluster   string   `json:"cluster"`
	Name      string   `json:"name"`
	Role      string   `json:"role"`
	State     string   `json:"state"`
	Addresses []string `json:"addresses"`
	Image     string   `json:"image"`
	Runtime   string   `json:"runtime,omitempty"` // its container runtime
	// Kubernetes is the version of its programs, "v1.36.3".
	Kubernetes string `json:"kubernetes,omitempty"`
}

// APIHost is the name of a cluster's API endpoint inside its nodes.
func APIHost(cluster string) string { return cluster + "-api" }

// RollbackTime bounds the clean-up after a failed create; it has a context of
// its own, since the create's may have ended.
const RollbackTime = 2 * time.Minute

// LookTime bounds a look at a node: an engine that is stuck on one must not hold
// up what is about others.
const LookTime = 10 * time.Second
