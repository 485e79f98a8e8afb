package node

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/etcdmembers"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// leaveAPI stops routing new API connections to a control plane.
func (r *removal) leaveAPI(ctx context.Context) error {
	if !r.isControl {
		return status.Skip("not needed for workers")
	}
	return apiservers.Set(ctx, r.others(), apiservers.Balancers(r.Machines), apiservers.Backends(r.others()))
}

func (r *removal) returnToAPI(ctx context.Context) error {
	if !r.isControl {
		return nil
	}
	return syncAPIServers(ctx, r.Machines)
}

// sweepTime is the timeout for the final cleanup in the API.
const sweepTime = 30 * time.Second

// stopServices stops the kubelet and then shuts down a control plane gracefully. The kubelet stops
// first so that it cannot re-register the node or restart containers.
func (r *removal) stopServices(ctx context.Context) error {
	if !r.isRunning() {
		return status.Skip("the node is not running")
	}
	_ = clusterlock.MarkChanging(ctx, r.node.Node, changespec.Remove.Name) // ignore errors: a full disk must not block the removal
	err := r.node.Run(ctx, "systemctl", "stop", "kubelet")
	if err == nil && r.isControl {
		err = r.stopControlPlane(ctx)
	}
	if err != nil && r.Force && ctx.Err() == nil {
		r.Reporter.Note("could not stop the services on %s; continuing because of --force: %v", r.name, err)
		return nil
	}
	return err
}

func (r *removal) stopControlPlane(ctx context.Context) error {
	runtime, err := r.node.Runtime(ctx)
	if err != nil || runtime.InKubelet() { // a runtime built into the kubelet has stopped with it
		return err
	}
	return r.drainer.StopClients(ctx, runtime)
}

func (r *removal) startServices(ctx context.Context) error {
	if !r.isRunning() {
		return nil
	}
	if err := r.drainer.Node.Run(ctx, "systemctl", "start", "kubelet"); err != nil {
		return err
	}
	return clusterlock.MarkChanging(ctx, r.node.Node, "")
}

// leaveEtcd removes the node's etcd member. Once started, it ignores cancellation, because the
// caller needs the outcome to decide whether to roll back.
func (r *removal) leaveEtcd(ctx context.Context, step status.Step) error {
	if !r.isMember {
		return status.Skip("the node has no etcd member")
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	err := etcdmembers.Remove(ctx, apiservers.MachinesIn(r.others()), r.drainer.Node)
	if err != nil && r.Force {
		step.Note("could not remove the etcd member of %s (%v); run kluster node remove %s again once etcd has a quorum", r.name, err, r.name)
		return nil
	}
	return err
}

// forgetNode deletes the Node object. The kubelet is stopped by now, so it cannot re-register.
func (r *removal) forgetNode(ctx context.Context) error {
	return deleteNodeObject(ctx, r.Client, r.name)
}

func (r *removal) removeMachine(ctx context.Context) error {
	if r.node == nil {
		return status.Skip("already removed")
	}
	sel := provider.Selector{nodespec.LabelCluster: r.Name, nodespec.LabelNode: r.name}
	return r.Provider.Remove(ctx, sel)
}

// sweep closes the load balancer's connections to the node and deletes its remaining API objects.
// With --force, API errors are only warnings, because the quorum may be gone.
func (r *removal) sweep(ctx context.Context) error {
	var errs []error
	if r.isControl {
		for _, lb := range apiservers.Balancers(r.Machines) {
			errs = append(errs, apiservers.SettleBalancer(ctx, lb, "cut"))
		}
	}
	bounded, cancel := context.WithTimeout(ctx, sweepTime)
	defer cancel()
	err := errors.Join(deleteNodeObject(bounded, r.Client, r.name), deletePodsOf(bounded, r.Client, r.name))
	if err != nil && r.Force {
		r.Reporter.Note("could not delete the Node object and pods of %s: %v", r.name, err)
		err = nil
	}
	return errors.Join(append(errs, err)...)
}

// deleteNodeObject deletes a Node object if it exists.
func deleteNodeObject(ctx context.Context, client kubernetes.Interface, name string) error {
	return apicall.Persist(ctx, "deleting Node object "+name, func(ctx context.Context) error {
		return apicall.Ignore(client.CoreV1().Nodes().Delete(ctx, name, metav1.DeleteOptions{}), apierrors.IsNotFound)
	})
}

// deletePodsOf force-deletes the pods of a removed node. No kubelet is left to terminate them, and
// they may block their replacements.
func deletePodsOf(ctx context.Context, client kubernetes.Interface, name string) error {
	pods, err := drain.PodsOn(ctx, client, name)
	if err != nil {
		return err
	}
	for _, p := range pods {
		err := apicall.Persist(ctx, "deleting pod "+drain.PodName(p), func(ctx context.Context) error {
			err := client.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, metav1.DeleteOptions{
				GracePeriodSeconds: new(int64(0)), Preconditions: metav1.NewUIDPreconditions(string(p.UID)),
			})
			return apicall.Ignore(err, drain.IsGone)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
