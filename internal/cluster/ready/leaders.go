package ready

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Elected lists the control plane components that hold a Lease of the same name.
var Elected = []string{"kube-controller-manager", "kube-scheduler"}

// ListCandidates lists PID 1, and then the processes of Elected. The kernel keeps 15 characters of a name.
var ListCandidates = []string{"ps", "-ww", "-p", "1", "-C", "kube-controller,kube-scheduler", "-o", "netns=,etimes=,args="}

// renewalTime is how long a leader may take between two renewals. Its period is two seconds.
const renewalTime = 5 * time.Second

// holderState is what is known of the process that holds a Lease.
type holderState int

const (
	holderUnknown holderState = iota
	holderRuns
	holderIsGone
)

// candidate is a process that takes part in an election. It started between the two times, by its node's clock.
type candidate struct{ earliest, latest time.Time }

// ReleaseLeases lets other processes take over at once from leaders that are gone. They would wait 15 seconds
// from their first sight of the Lease. It ignores errors, because a Lease expires anyway.
func ReleaseLeases(ctx context.Context, opened *cluster.Cluster, components ...string) {
	c := checker{opened}
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	for _, component := range components {
		_, _ = c.releaseIfGone(ctx, component)
	}
}

func (c checker) checkLeaders(ctx context.Context) error {
	for _, component := range Elected {
		state, err := c.releaseIfGone(ctx, component)
		if state == holderRuns || !c.hasCandidate(ctx, component) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s has no leader: %w", component, err)
		}
		return fmt.Errorf("%s has no leader", component)
	}
	return nil
}

// releaseIfGone returns the state in which it found a Lease's holder.
func (c checker) releaseIfGone(ctx context.Context, component string) (holderState, error) {
	leases := c.Client.CoordinationV1().Leases(metav1.NamespaceSystem)
	lease, err := leases.Get(ctx, component, metav1.GetOptions{})
	if err != nil {
		return holderUnknown, err
	}

	state := c.holderOf(ctx, lease)
	if state != holderIsGone {
		return state, nil
	}
	lease.Spec.HolderIdentity = new("")
	_, err = leases.Update(ctx, lease, metav1.UpdateOptions{}) // conflicts if the Lease was renewed meanwhile
	return state, err
}

func (c checker) holderOf(ctx context.Context, lease *coordinationv1.Lease) holderState {
	node, _, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_")
	if node == "" {
		return holderUnknown
	}
	renewed := ptr.Deref(lease.Spec.RenewTime, metav1.MicroTime{}).Time
	isRecent := provider.NodeTime(ctx, c.Provider, time.Now()).Sub(renewed) < renewalTime

	machine, exists := c.machine(node)
	switch {
	case machine.State == provider.StateStopped, !exists && c.isNamedAsNode(node):
		return holderIsGone
	case machine.IsRunning():
		return c.holderOn(ctx, machine, lease.Name, renewed)
	case !exists && isRecent: // it runs elsewhere, as under a developer's debugger
		return holderRuns
	}
	return holderUnknown
}

// isNamedAsNode reports whether a host name is that of a node of this cluster, which may have been removed.
func (c checker) isNamedAsNode(host string) bool {
	return slices.ContainsFunc(c.Machines, func(n cluster.Node) bool {
		return strings.HasPrefix(host, n.Labels[nodespec.LabelCluster]+"-"+string(nodespec.RoleControlPlane))
	})
}

// holderOn looks for the process that renewed a Lease at the given time.
func (c checker) holderOn(ctx context.Context, machine cluster.Node, component string, renewed time.Time) holderState {
	candidates, err := c.candidatesOn(ctx, machine, component)
	if err != nil {
		return holderUnknown
	}

	state := holderIsGone
	for _, process := range candidates {
		if renewed.After(process.latest) {
			return holderRuns
		}
		if renewed.After(process.earliest) {
			state = holderUnknown
		}
	}
	return state
}

// hasCandidate reports whether any process may become the leader. In doubt, one may.
func (c checker) hasCandidate(ctx context.Context, component string) bool {
	for _, machine := range c.Machines {
		if !machine.IsControlPlane() || !machine.IsRunning() {
			continue
		}
		candidates, err := c.candidatesOn(ctx, machine, component)
		if err != nil || len(candidates) > 0 {
			return true
		}
	}
	return false
}

func (c checker) candidatesOn(ctx context.Context, machine cluster.Node, component string) ([]candidate, error) {
	asked := provider.NodeTime(ctx, c.Provider, time.Now())
	out, err := machine.Output(ctx, ListCandidates...)
	if err != nil {
		return nil, err
	}
	answered := provider.NodeTime(ctx, c.Provider, time.Now())

	var candidates []candidate
	for _, age := range candidateAges(out, component) { // ps rounds an age down to seconds
		candidates = append(candidates, candidate{earliest: asked.Add(-age - time.Second), latest: answered.Add(-age)})
	}
	return candidates, nil
}

// unreadable is what ps prints for a namespace that it may not read.
const unreadable = "-"

// candidateAges reads the output of ListCandidates. A process in another network namespace than PID 1 belongs
// to a cluster that runs in pods.
func candidateAges(out, component string) []time.Duration {
	var ages []time.Duration
	var nodeNetwork string
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		network, args := fields[0], fields[2:]
		if nodeNetwork == "" {
			nodeNetwork = network
		}

		seconds, err := strconv.Atoi(fields[1])
		isInNode := network == nodeNetwork || network == unreadable || nodeNetwork == unreadable
		isComponent := isInNode && path.Base(args[0]) == component
		if err == nil && isComponent && !slices.Contains(args, "--"+kubeadm.LeaderElection+"=false") {
			ages = append(ages, time.Duration(seconds)*time.Second)
		}
	}
	return ages
}
