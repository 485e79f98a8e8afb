package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/provider"
)

// removeTime bounds a removal: a finalizer that nobody serves holds a namespace for ever.
const removeTime = 5 * time.Minute

// share is what a selector matches in one namespace.
type share struct {
	namespace string
	records   []*record
	// whole: nothing else of kluster's is there.
	whole bool
}

func (p *Provider) shares(ctx context.Context, sel provider.Selector) ([]share, error) {
	// Namespaces first: one that is made meanwhile must not look empty.
	list, err := p.api.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: managed})
	if err != nil {
		return nil, err
	}
	all, err := p.records(ctx, provider.Selector{p.opt.ClusterLabel: sel[p.opt.ClusterLabel]})
	if err != nil {
		return nil, err
	}
	var found []share
	for _, ns := range list.Items {
		s := share{namespace: ns.Name, whole: true}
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
	shares, err := p.shares(ctx, sel)
	var left []string
	for _, s := range shares {
		if s.whole {
			left = append(left, "namespace "+s.namespace)
		}
		for _, r := range s.records {
			left = append(left, r.holds()...)
		}
	}
	return left, explain(err, "looking for what is left")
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

// Remove implements provider.Provider. A namespace goes with its last record.
func (p *Provider) Remove(ctx context.Context, sel provider.Selector) error {
	if len(sel) == 0 {
		return errors.New("removing: an empty selector would match everything")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, removeTime, fmt.Errorf("not gone within %v; kubectl describe says what the host cluster waits for", removeTime))
	defer cancel()
	shares, err := p.shares(ctx, sel)
	if err != nil {
		return explain(err, "looking for what to remove")
	}
	var group errgroup.Group
	for _, s := range shares {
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

// removeNamespace ends the pods itself, which would else take their time to shut down. Once the
// namespace is deleted no controller can make others, and the host cluster finishes the work
// should this process end.
func (p *Provider) removeNamespace(ctx context.Context, s share) error {
	namespaces := p.api.CoreV1().Namespaces()
	if err := namespaces.Delete(ctx, s.namespace, metav1.DeleteOptions{}); err != nil {
		return ignore(err, apierrors.IsNotFound)
	}
	for _, r := range s.records {
		if err := p.forget(ctx, r); err != nil {
			return err
		}
	}
	if err := p.endPods(ctx, s.namespace, managed, 0); err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		ns, err := namespaces.Get(ctx, s.namespace, metav1.GetOptions{})
		return err != nil || ns.DeletionTimestamp == nil, ignore(err, apierrors.IsNotFound)
	})
}

// removeRecord removes the record last, so that a removal that is cut short can be repeated.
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
		if err := ignore(remove(ctx, r.at.Name, metav1.DeleteOptions{}), apierrors.IsNotFound); err != nil {
			return err
		}
	}
	if err := p.endPods(ctx, ns, partLabel+"="+r.at.Name, 0); err != nil {
		return err
	}
	err := until(ctx, func() (bool, error) { // the next node of this name needs the claim's, too
		_, err := claims.Get(ctx, r.at.Name, metav1.GetOptions{})
		return err != nil, ignore(err, apierrors.IsNotFound)
	})
	if err != nil {
		return err
	}
	return p.forget(ctx, r)
}

// forget deletes a record, and not another that has its name by now.
func (p *Provider) forget(ctx context.Context, r *record) error {
	err := p.api.CoreV1().ConfigMaps(r.at.Namespace).Delete(ctx, r.at.Name, *metav1.NewPreconditionDeleteOptions(string(r.at.UID)))
	return ignore(ignore(err, apierrors.IsNotFound), apierrors.IsConflict)
}
