package klustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// FaultKind is a subcommand of "kluster fault".
type FaultKind string

// The kinds of fault. Partition, Latency and Loss can target pods.
const (
	Kill        FaultKind = "kill"
	Pause       FaultKind = "pause"
	Partition   FaultKind = "partition"
	Latency     FaultKind = "latency"
	Loss        FaultKind = "loss"
	Bandwidth   FaultKind = "bandwidth"
	DiskFull    FaultKind = "disk-full"
	KillProcess FaultKind = "kill-process"
	CPU         FaultKind = "cpu"
	Memory      FaultKind = "memory"
)

// FaultSpec describes a fault to inject.
type FaultSpec struct {
	Kind FaultKind
	// Nodes are the target nodes, such as "worker-1".
	Nodes []string
	// Pods replaces Nodes. The peers of these pods are FromPods and, with FromAPIServer, the API server.
	// Without either, they are all other pods and the API server.
	Pods, FromPods *Pods
	FromAPIServer  bool
	// For is the duration of the fault. It defaults to 30 seconds.
	For time.Duration
	// Params holds the other flags of "kluster fault KIND", such as "delay".
	Params map[string]string
}

// Pods selects pods in a namespace by name or by label selector. With neither, it selects all.
type Pods struct {
	Namespace, Name, Selector string
}

// flag returns the value of --pods or --from-pods, or "" if p is nil.
func (p *Pods) flag() (string, error) {
	switch {
	case p == nil:
		return "", nil
	case p.Name != "" && p.Selector != "":
		return "", fmt.Errorf("%w: select pods by name or by selector, not both", ErrInvalid)
	case p.Selector != "" && !strings.ContainsAny(p.Selector, "=!(,"): // kluster would take it for a name
		return "", fmt.Errorf("%w: pod selector %q must compare a label, as in app=web", ErrInvalid, p.Selector)
	}
	return p.Namespace + "/" + p.Name + p.Selector, nil
}

func (s FaultSpec) args() ([]string, error) {
	targets, err := s.Pods.flag()
	if err != nil {
		return nil, err
	}
	peers, err := s.FromPods.flag()
	if err != nil {
		return nil, err
	}
	args := append([]string{"fault", string(s.Kind), "--detach"}, s.Nodes...)
	args = withFlag(args, "pods", targets)
	args = withFlag(args, "from-pods", peers)
	args = withFlag(args, "for", s.For)
	if s.FromAPIServer {
		args = append(args, "--from=apiserver")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Params)) {
		args = withFlag(args, name, s.Params[name])
	}
	return args, nil
}

// Fault is an injected fault.
type Fault struct {
	ID string
	// Until is when the fault expires.
	Until time.Time

	cluster *Cluster
}

// Fault injects a fault and returns once it is in effect. The fault is undone when it expires or the
// cluster is reset.
func (c *Cluster) Fault(ctx context.Context, spec FaultSpec) (*Fault, error) {
	args, err := spec.args()
	if err != nil {
		return nil, err
	}
	injected, err := runJSON[[1]Fault](ctx, c.Binary, c.args(args...)...)
	if err != nil {
		return nil, err
	}
	fault := injected[0]
	fault.cluster = c
	return &fault, nil
}

// Undo undoes the fault now. It returns nil if the fault has already ended.
func (f *Fault) Undo(ctx context.Context) error {
	err := f.cluster.run(ctx, f.cluster.args("fault", "clear", f.ID)...)
	if errors.Is(err, ErrInvalid) { // no active fault has the ID
		return nil
	}
	return err
}

// ClearFaults undoes all of the cluster's faults now.
func (c *Cluster) ClearFaults(ctx context.Context) error {
	return c.run(ctx, c.args("fault", "clear", "--all")...)
}
