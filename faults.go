package kluster

import (
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// FaultKind identifies a type of fault. See docs/faults.md for the effect, parameters and limits of
// each kind.
type FaultKind string

// Fault kinds. If the host cannot support a kind, [Cluster.Fault] returns an error that explains
// why.
const (
	FaultKill        FaultKind = "kill"
	FaultPause       FaultKind = "pause"
	FaultPartition   FaultKind = "partition"
	FaultLatency     FaultKind = "latency"
	FaultLoss        FaultKind = "loss"
	FaultBandwidth   FaultKind = "bandwidth"
	FaultDiskFull    FaultKind = "disk-full"
	FaultKillProcess FaultKind = "kill-process"
	FaultCPU         FaultKind = "cpu"
	FaultMemory      FaultKind = "memory"
)

// FaultSpec describes a fault to inject.
type FaultSpec struct {
	Kind FaultKind
	// Nodes are the names of the target nodes.
	Nodes []string
	// For is the duration of the fault. Zero selects the default for the kind.
	For time.Duration
	// Params holds kind-specific parameters, keyed by the flag names of "kluster fault KIND".
	// Omitted parameters use their defaults.
	Params map[string]string

	// Pods replaces Nodes for a partition, latency or loss. The peers of these pods are FromPods and,
	// with FromAPIServer, the API server. Without either, they are all other pods and the API server.
	Pods, FromPods *Pods
	FromAPIServer  bool
}

// Pods selects pods in a namespace by name or by label selector. With neither, it selects all.
type Pods struct {
	Namespace, Name, Selector string
}

// Fault is a handle to an injected fault, which may have been undone since.
type Fault struct {
	cluster *Cluster
	active  faultspec.Active
}

// Fault injects a fault and returns once it is in effect. The fault is undone when it expires, even
// if this process has exited. An unsupported fault is rejected without changing the cluster.
func (c *Cluster) Fault(ctx context.Context, spec FaultSpec) (*Fault, error) {
	request := faultspec.Spec{Kind: faultspec.Kind(spec.Kind), Nodes: spec.Nodes, For: spec.For, Params: spec.Params}
	request, err := request.WithPods((*faultspec.Pods)(spec.Pods), (*faultspec.Pods)(spec.FromPods))
	if err != nil {
		return nil, err
	}
	if spec.FromAPIServer {
		request.Params[faultspec.ParamFrom] = faultspec.APIServer
	}
	active, err := fault.Inject(ctx, c.engine.env, c.name, request)
	if err != nil {
		return nil, markNotFound(err)
	}
	return &Fault{cluster: c, active: *active}, nil
}

// Faults returns the cluster's active faults, oldest first. It returns [ErrNotFound] if the cluster
// does not exist.
func (c *Cluster) Faults(ctx context.Context) ([]*Fault, error) {
	all, err := fault.List(ctx, c.engine.env, c.name)
	if err == nil && len(all) == 0 {
		_, err = c.engine.Open(ctx, c.name)
	}
	faults := make([]*Fault, 0, len(all))
	for _, a := range all {
		faults = append(faults, &Fault{cluster: c, active: a})
	}
	return faults, markNotFound(err)
}

// ClearFaults immediately undoes all of the cluster's faults. It returns [ErrNotFound] if the
// cluster does not exist.
func (c *Cluster) ClearFaults(ctx context.Context) error {
	cleared, err := fault.Clear(ctx, c.engine.env, c.name)
	if err == nil && len(cleared) == 0 {
		_, err = c.engine.Open(ctx, c.name)
	}
	return markNotFound(err)
}

// ID returns the fault's ID, as accepted by "kluster fault clear".
func (f *Fault) ID() string { return f.active.ID }

// Kind returns the kind of the fault.
func (f *Fault) Kind() FaultKind { return FaultKind(f.active.Kind) }

// Nodes returns the names of the target nodes, or of the nodes that run the target pods.
func (f *Fault) Nodes() []string { return f.active.Nodes }

// Pods returns the target pods, as "namespace/name". The fault follows its selector, so call
// [Cluster.Faults] for the current ones.
func (f *Fault) Pods() []string { return f.active.TargetPods }

// Unaffected describes what a fault of pods selects but cannot affect, such as pods on the host network.
func (f *Fault) Unaffected() []string { return f.active.Unaffected }

// Until returns the time at which the fault expires.
func (f *Fault) Until() time.Time { return f.active.Until }

// String returns a human-readable description, such as "pause of mine-worker-1".
func (f *Fault) String() string { return f.active.String() }

// Undo undoes the fault immediately. It returns nil if the fault is already undone.
func (f *Fault) Undo(ctx context.Context) error {
	_, err := fault.Clear(ctx, f.cluster.engine.env, f.cluster.name, f.active.ID)
	if err = markNotFound(err); errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// Wait blocks until the fault is undone, whether it expires or is cleared.
func (f *Fault) Wait(ctx context.Context) error {
	return fault.Await(ctx, f.cluster.engine.env, f.active)
}
