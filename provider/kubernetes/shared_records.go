package kubernetes

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/provider"
)

// The ConfigMap of a provider.Record has no managedLabel, because releases read all ConfigMaps with
// that label as nodes.
const (
	sharedLabel = "io.kluster.record"
	sharedName  = "record"
	sharedKey   = "data"
)

// sharedRecords implements provider.Records. Each record is a ConfigMap in a namespace of its own, so
// that the last record leaves nothing behind, and removing one cannot affect another.
type sharedRecords struct{ p *Provider }

// recordNamespace cannot return a cluster's namespace, because no cluster name starts with a dash.
func recordNamespace(name string) string { return objectName(namespacePrefix + "-" + name) }

// Records implements provider.Records.
func (s sharedRecords) Records(ctx context.Context) ([]provider.Record, error) {
	list, err := s.p.api.CoreV1().ConfigMaps(metav1.NamespaceAll).List(ctx, metav1.ListOptions{LabelSelector: sharedLabel})
	if err != nil {
		return nil, explain(err, "listing records")
	}
	var all []provider.Record
	for _, c := range list.Items {
		name := c.Labels[sharedLabel]
		if c.Namespace == recordNamespace(name) && c.Name == sharedName { // anyone can label their own ConfigMaps
			all = append(all, provider.Record{Name: name, Data: c.Data[sharedKey], Version: c.ResourceVersion})
		}
	}
	slices.SortFunc(all, func(a, b provider.Record) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// PutRecord implements provider.Records.
func (s sharedRecords) PutRecord(ctx context.Context, r provider.Record) (string, error) {
	stored, err := s.write(ctx, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: recordNamespace(r.Name), Name: sharedName, ResourceVersion: r.Version, Labels: map[string]string{sharedLabel: r.Name},
		},
		Data: map[string]string{sharedKey: r.Data},
	})
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return "", provider.ErrConflict
	}
	if err != nil {
		return "", explain(err, "writing record %q", r.Name)
	}
	return stored.ResourceVersion, nil
}

func (s sharedRecords) write(ctx context.Context, c *corev1.ConfigMap) (*corev1.ConfigMap, error) {
	configMaps := s.p.api.CoreV1().ConfigMaps(c.Namespace)
	if c.ResourceVersion != "" {
		return configMaps.Update(ctx, c, metav1.UpdateOptions{})
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: c.Namespace, Labels: map[string]string{managedLabel: managedBy}}}
	if err := s.p.awaitNamespace(ctx, namespace); err != nil {
		return nil, err
	}
	return configMaps.Create(ctx, c, metav1.CreateOptions{})
}

// RemoveRecord implements provider.Records. It deletes the namespace first, so that no client creates
// the record again in a namespace that is about to go.
func (s sharedRecords) RemoveRecord(ctx context.Context, r provider.Record) error {
	namespace := recordNamespace(r.Name)
	configMaps := s.p.api.CoreV1().ConfigMaps(namespace)
	stored, err := configMaps.Get(ctx, sharedName, metav1.GetOptions{})
	if err == nil && stored.ResourceVersion != r.Version {
		return nil
	}
	if err == nil {
		err = s.p.api.CoreV1().Namespaces().Delete(ctx, namespace, metav1.DeleteOptions{})
	}
	if err == nil {
		err = configMaps.Delete(ctx, sharedName, metav1.DeleteOptions{})
	}
	return explain(apicall.Ignore(err, apierrors.IsNotFound), "removing record %q", r.Name)
}
