package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/provider"
)

// removeTimeout is the timeout for Remove. A stuck finalizer can block a namespace's deletion
// forever.
const removeTimeout = 5 * time.Minute

var errEmptySelector = errors.New("refusing an empty selector: it would match everything")

// namespaceRecords holds the nodes and networks that a selector matches in one namespace.
type namespaceRecords struct {
	namespace string
	records   []*record
	// whole is true if the selector matches every node and network in the namespace.
	whole bool
}

func (p *Provider) recordsByNamespace(ctx context.Context, sel provider.Selector) ([]namespaceRecords, error) {
	if len(sel) == 0 {
		return nil, errEmptySelector
	}
	// List namespaces before their ConfigMaps. In the opposite order, a namespace created between the
	// two calls would look empty.
	list, err := p.api.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: managed})
	if err != nil {
		return nil, err
	}
	all, err := p.records(ctx, provider.Selector{p.opt.ClusterLabel: sel[p.opt.ClusterLabel]})
	if err != nil {
		return nil, err
	}
	var found []namespaceRecords
	for _, ns := range list.Items {
		s := namespaceRecords{namespace: ns.Name, whole: true}
		for _, r := range all {
			if r.at.Namespace == ns.Name && sel.Matches(r.Labels) {
				s.records = append(s.records, r)
			} else if r.at.Namespace == ns.Name {
				s.whole = false
			}
		}
		if len(s.records) > 0 || s.whole && sel.Matches(ns.Annotations) {
			found = append(found, s)
		}
	}
	return found, nil
}

// Leftovers implements provider.Provider.
func (p *Provider) Leftovers(ctx context.Context, sel provider.Selector) ([]string, error) {
	groups, err := p.recordsByNamespace(ctx, sel)
	var left []string
	for _, s := range groups {
		if s.whole {
			left = append(left, "namespace "+s.namespace)
		}
		for _, r := range s.records {
			left = append(left, r.holds()...)
		}
	}
	return left, explain(err, "listing leftover resources")
}

func (r *record) holds() []string {
	switch {
	case r.isNetwork():
		return []string{"network " + r.Name}
	case r.Claim:
		return []string{"node " + r.Name, "volume " + r.at.Namespace + "/" + r.at.Name}
	}
	return []string{"node " + r.Name}
}

// Remove implements provider.Provider. It deletes the namespace if no node or network would remain.
func (p *Provider) Remove(ctx context.Context, sel provider.Selector) error {
	ctx, cancel := context.WithTimeoutCause(ctx, removeTimeout, fmt.Errorf("timed out after %v waiting for deletion; check for stuck finalizers with kubectl describe", removeTimeout))
	defer cancel()
	groups, err := p.recordsByNamespace(ctx, sel)
	if err != nil {
		return explain(err, "listing resources to remove")
	}
	var group errgroup.Group
	for _, s := range groups {
		if s.whole {
			group.Go(func() error { return explain(p.removeNamespace(ctx, s), "removing namespace %s", s.namespace) })
			continue
		}
		for _, r := range s.records {
			group.Go(func() error { return explain(p.removeRecord(ctx, r), "removing %q", r.Name) })
		}
	}
	return group.Wait()
}

// removeNamespace deletes the namespace and then kills its pods, to skip their graceful shutdown.
// Deleting the namespace first stops controllers from recreating the pods. It also means that the
// host cluster finishes the removal even if this process exits.
func (p *Provider) removeNamespace(ctx context.Context, s namespaceRecords) error {
	namespaces := p.api.CoreV1().Namespaces()
	if err := namespaces.Delete(ctx, s.namespace, metav1.DeleteOptions{}); err != nil {
		return apicall.Ignore(err, apierrors.IsNotFound)
	}
	for _, r := range s.records {
		if err := p.deleteRecord(ctx, r); err != nil {
			return err
		}
	}
	if err := p.deletePods(ctx, s.namespace, managed, 0); err != nil {
		return err
	}
	return wait.Poll(ctx, wait.EveryExpensive(pollInterval), func(ctx context.Context) (bool, error) {
		ns, err := namespaces.Get(ctx, s.namespace, metav1.GetOptions{})
		return err != nil || ns.DeletionTimestamp == nil, apicall.Ignore(err, apierrors.IsNotFound)
	})
}

// removeRecord deletes the Kubernetes objects of a node or network. The ConfigMap with its state is
// deleted last, so that an interrupted removal can be retried.
func (p *Provider) removeRecord(ctx context.Context, r *record) error {
	ns := r.at.Namespace
	claims := p.api.CoreV1().PersistentVolumeClaims(ns)
	var kinds []func(context.Context, string, metav1.DeleteOptions) error
	if r.isNetwork() {
		kinds = append(kinds, p.api.CoreV1().Services(ns).Delete, p.api.NetworkingV1().NetworkPolicies(ns).Delete, p.api.PolicyV1().PodDisruptionBudgets(ns).Delete)
	} else if r.Pod != nil {
		kinds = append(kinds, p.api.AppsV1().StatefulSets(ns).Delete, p.api.CoreV1().Secrets(ns).Delete, claims.Delete)
	}
	for _, remove := range kinds {
		if err := apicall.Ignore(remove(ctx, r.at.Name, metav1.DeleteOptions{}), apierrors.IsNotFound); err != nil {
			return err
		}
	}
	if err := p.deletePods(ctx, ns, partLabel+"="+r.at.Name, 0); err != nil {
		return err
	}
	err := wait.Poll(ctx, wait.EveryExpensive(pollInterval), func(ctx context.Context) (bool, error) { // wait for the PVC's deletion, because a new node may reuse its name
		_, err := claims.Get(ctx, r.at.Name, metav1.GetOptions{})
		return err != nil, apicall.Ignore(err, apierrors.IsNotFound)
	})
	if err != nil {
		return err
	}
	return p.deleteRecord(ctx, r)
}

// deleteRecord deletes r's ConfigMap, unless it has been replaced by a new one with the same name.
func (p *Provider) deleteRecord(ctx context.Context, r *record) error {
	err := p.api.CoreV1().ConfigMaps(r.at.Namespace).Delete(ctx, r.at.Name, *metav1.NewPreconditionDeleteOptions(string(r.at.UID)))
	return apicall.Ignore(apicall.Ignore(err, apierrors.IsNotFound), apierrors.IsConflict)
}
