// Package top samples the CPU, memory and health of a cluster's nodes.
package top

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// NodeUse is a sample of the resource usage and health of one node or load balancer.
type NodeUse struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	State   string `json:"state"`             // as reported by the provider
	Runtime string `json:"runtime,omitempty"` // container runtime
	// CPU is the average number of CPUs in use since the previous sample.
	CPU         float64 `json:"cpu"`
	Memory      int64   `json:"memory"`      // working set in bytes
	MemoryLimit int64   `json:"memoryLimit"` // bytes
	// Pods is the number of pods on the node that have not terminated, or nil if the API server
	// does not report it.
	Pods *int `json:"pods"`
	// Ready is the status of the node's Ready condition: "True", "False", "Unknown", or "" if it is
	// not reported. Conditions lists the other conditions that are true, such as "MemoryPressure".
	// For a node that is not Ready, the list also includes the reason.
	Ready      string   `json:"ready"`
	Conditions []string `json:"conditions,omitempty"`
	// Faults lists the kinds of the active faults. The caller fills it in.
	Faults []string `json:"faults,omitempty"`
	// Problem is the error from reading the node's CPU and memory usage, if any.
	Problem string `json:"problem,omitempty"`
}

// Use is a sample of a cluster's resource usage and health.
type Use struct {
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	// CPU and Memory (in bytes) are the cluster's total usage. CPUs and HostMemory are the capacity
	// of the container engine's host.
	CPU        float64   `json:"cpu"`
	CPUs       int       `json:"cpus"`
	Memory     int64     `json:"memory"`
	HostMemory int64     `json:"hostMemory"`
	Nodes      []NodeUse `json:"nodes"`
	// Problem is the error from querying the API server, if any.
	Problem string `json:"problem,omitempty"`
}

const (
	// apiTimeout limits the API requests of one sample. It is short so that a live view quickly
	// shows an unresponsive server.
	apiTimeout = 2 * time.Second
	// FirstInterval is how long to wait between the first two samples. CPU usage needs two samples.
	FirstInterval = time.Second
)

// Sampler samples a cluster repeatedly. It is not safe for concurrent use.
type Sampler struct {
	cluster *cluster.Cluster
	host    provider.Host
	before  map[string]provider.Use // previous sample, by node ID
}

// NewSampler returns a Sampler for an existing cluster.
func NewSampler(ctx context.Context, env *cluster.Env, clusterName string) (*Sampler, error) {
	c, err := cluster.Open(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	host, err := env.Provider.Host(ctx)
	return &Sampler{cluster: c, host: host, before: map[string]provider.Use{}}, err
}

// Sample measures the cluster's current usage and health. It fails only if the provider fails or
// the cluster is not found. Stopped nodes and API server errors are reported in the result.
func (s *Sampler) Sample(ctx context.Context) (*Use, error) {
	if err := s.cluster.Refresh(ctx); err != nil {
		return nil, err
	}
	machines := s.cluster.Machines
	u := &Use{Cluster: s.cluster.Name, Time: time.Now(), CPUs: s.host.CPUs, HostMemory: s.host.Memory}
	var view apiView
	var apiErr error
	var query sync.WaitGroup
	query.Go(func() { view, apiErr = s.queryAPI(ctx) })
	u.Nodes = s.uses(ctx, machines)
	query.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if apiErr != nil {
		u.Problem = apiErr.Error()
	}
	for i := range u.Nodes {
		n := &u.Nodes[i]
		u.CPU, u.Memory = u.CPU+n.CPU, u.Memory+n.Memory
		if apiErr == nil && n.Role != string(nodespec.RoleLoadBalancer) {
			view.describe(n)
		}
	}
	return u, nil
}

// uses reads the CPU and memory usage of all nodes in parallel.
func (s *Sampler) uses(ctx context.Context, machines []cluster.Node) []NodeUse {
	uses, now := make([]NodeUse, len(machines)), make([]provider.Use, len(machines))
	infos := cluster.DescribeLive(ctx, machines)
	var group sync.WaitGroup
	for i, n := range machines {
		group.Go(func() {
			uses[i] = NodeUse{Name: n.Name, Role: n.Labels[nodespec.LabelRole], State: string(n.State), Runtime: infos[i].Runtime}
			var err error
			now[i], err = s.cluster.Provider.Abilities().Meter.Use(ctx, n.ID)
			if err != nil && !errors.Is(err, provider.ErrNotFound) {
				uses[i].Problem = err.Error()
			}
			uses[i].Memory, uses[i].MemoryLimit = now[i].Memory, now[i].MemoryLimit
			uses[i].CPU = cpusUsed(s.before[n.ID], now[i])
		})
	}
	group.Wait()
	clear(s.before)
	for i, n := range machines {
		s.before[n.ID] = now[i]
	}
	return uses
}

// cpusUsed returns the average number of CPUs in use between two samples. It returns 0 if a sample
// is missing or the node restarted in between.
func cpusUsed(before, now provider.Use) float64 {
	elapsed := now.At.Sub(before.At)
	if before.At.IsZero() || now.At.IsZero() || elapsed <= 0 || now.CPU < before.CPU {
		return 0
	}
	return float64(now.CPU-before.CPU) / float64(elapsed)
}

// apiView is the part of a sample that comes from the API server.
type apiView struct {
	nodes map[string]corev1.Node
	pods  map[string]int // count by node name
}

func (s *Sampler) queryAPI(ctx context.Context) (v apiView, err error) {
	timedOut := fmt.Errorf("no response within %s", apiTimeout)
	bounded, cancel := context.WithTimeoutCause(ctx, apiTimeout, timedOut)
	defer cancel()
	defer func() {
		if err != nil {
			s.cluster.Client = nil // the cluster may have been recreated with a new address or credentials
			if errors.Is(context.Cause(bounded), timedOut) {
				err = timedOut
			}
			err = fmt.Errorf("querying the API server: %w", err)
		}
	}()
	if err := s.cluster.Connect(bounded); err != nil {
		return v, err
	}
	cached := metav1.ListOptions{ResourceVersion: "0"} // served from the API server's watch cache
	nodes, err := s.cluster.Client.CoreV1().Nodes().List(bounded, cached)
	if err != nil {
		return v, err
	}
	pods, err := s.cluster.Client.CoreV1().Pods(metav1.NamespaceAll).List(bounded, cached)
	if err != nil {
		return v, err
	}
	v = apiView{nodes: map[string]corev1.Node{}, pods: map[string]int{}}
	for _, n := range nodes.Items {
		v.nodes[n.Name] = n
	}
	for _, p := range pods.Items {
		if p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed {
			v.pods[p.Spec.NodeName]++
		}
	}
	return v, nil
}

// describe fills in a node's pod count and conditions.
func (v apiView) describe(u *NodeUse) {
	node, ok := v.nodes[u.Name]
	if !ok {
		u.Conditions = []string{"NotRegistered"}
		return
	}
	pods := v.pods[u.Name]
	u.Pods = &pods
	for _, c := range node.Status.Conditions {
		switch {
		case c.Type == corev1.NodeReady:
			u.Ready = string(c.Status)
			if c.Status != corev1.ConditionTrue {
				u.Conditions = append(u.Conditions, c.Reason)
			}
		case c.Status == corev1.ConditionTrue:
			u.Conditions = append(u.Conditions, string(c.Type))
		}
	}
	if node.Spec.Unschedulable {
		u.Conditions = append(u.Conditions, "SchedulingDisabled")
	}
	slices.Sort(u.Conditions)
}
