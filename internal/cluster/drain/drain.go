// Package drain takes a node out of service while it is changed, and back into it.
package drain

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// Node is a node of a cluster that is to be changed.
type Node struct {
	*cluster.Manager
	Machine provider.Node
	Cluster []provider.Node // the nodes of its cluster
	Client  kubernetes.Interface
	// Force also deletes pods that nothing brings back.
	Force bool
	// Work names the kind of change.
	Work string
	// ByHand says what to do about a node that is not Ready.
	ByHand string

	cordoned bool // by a change
}

// cordonedFor is an annotation of a node that a change has cordoned: its Work. It tells the
// next change of one that was killed.
const cordonedFor = "kluster.dev/cordoned-for"

// Cordon keeps new pods away, and remembers whether somebody had done so before.
func (d *Node) Cordon(ctx context.Context) error {
	n, err := d.Object(ctx)
	if err != nil {
		return err
	}
	if n.Spec.Unschedulable {
		d.cordoned = n.Annotations[cordonedFor] != ""
		return nil
	}
	d.cordoned = true // also when the answer gets lost
	return d.setCordon(ctx, true, d.Work)
}

// Uncordon lets pods come, unless somebody else keeps them away.
func (d *Node) Uncordon(ctx context.Context) error {
	if !d.cordoned {
		return nil
	}
	return d.setCordon(ctx, nil, nil)
}

// Release is Uncordon that also ends the cordon of a killed change of the same kind.
func (d *Node) Release(ctx context.Context) error {
	left, err := d.Left(ctx)
	if err != nil {
		return err
	}
	d.cordoned = d.cordoned || left
	return d.Uncordon(ctx)
}

func (d *Node) setCordon(ctx context.Context, cordon, mark any) error {
	return d.Patch(ctx, map[string]any{
		"spec":     map[string]any{"unschedulable": cordon},
		"metadata": map[string]any{"annotations": map[string]any{cordonedFor: mark}},
	})
}

// Left reports whether a change of this kind was killed before it had ended.
func (d *Node) Left(ctx context.Context) (bool, error) {
	n, err := d.Object(ctx)
	return err == nil && n.Annotations[cordonedFor] == d.Work, err
}

// Object is what the API knows of the node.
func (d *Node) Object(ctx context.Context) (*corev1.Node, error) {
	return d.objectOf(ctx, d.Machine.Name)
}

func (d *Node) objectOf(ctx context.Context, name string) (n *corev1.Node, err error) {
	err = cluster.Persist(ctx, "asking the API for "+name, func(ctx context.Context) (err error) {
		n, err = d.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		return err
	})
	return n, err
}

// Patch changes the node's object, as often as it takes: the API server that answered
// last may be the one that is changed.
func (d *Node) Patch(ctx context.Context, change map[string]any) error {
	text := encode.JSON(change)
	return cluster.Persist(ctx, "changing the node's object", func(ctx context.Context) error {
		_, err := d.Client.CoreV1().Nodes().Patch(ctx, d.Machine.Name, types.MergePatchType, text, metav1.PatchOptions{})
		return err
	})
}

// Do runs a command in the node.
func (d *Node) Do(ctx context.Context, args ...string) error {
	return d.Provider.Exec(ctx, d.Machine.ID, provider.Command{Args: args})
}

// Await waits until the node's kubelet has said, since it was started, that it is Ready and
// differs in nothing from what is wanted, and until the node's own API server serves.
func (d *Node) Await(ctx context.Context, step status.Step, started time.Time, differs func(corev1.NodeSystemInfo) string) error {
	why := "no answer of the API yet"
	err := cluster.Until(ctx, func(ctx context.Context) bool {
		n, err := d.Client.CoreV1().Nodes().Get(ctx, d.Machine.Name, metav1.GetOptions{})
		if err != nil {
			return false // an API server that goes away or comes
		}
		if why = differs(n.Status.NodeInfo); why == "" {
			why = notBack(n, started)
		}
		step.Detail(why)
		return why == ""
	}, nil)
	if err != nil {
		return fmt.Errorf("waiting for the node (%s): %w", why, err)
	}
	if !cluster.IsControlPlane(d.Machine) {
		return nil
	}
	step.Detail("API server")
	var last error
	err = cluster.Until(ctx, func(ctx context.Context) bool {
		last = d.OwnAPIServes(ctx, d.Machine)
		return last == nil
	}, nil)
	if err != nil {
		return fmt.Errorf("waiting for the node's API server (%w): %w", last, err)
	}
	return nil
}

// notBack says why a node is not Ready, by what its kubelet has told since a time; "" if it
// is.
func notBack(n *corev1.Node, since time.Time) string {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady && c.LastHeartbeatTime.Time.Before(since.Truncate(time.Second)) {
			return "nothing was heard of its kubelet"
		}
	}
	return cluster.NotReady(n)
}
