package evidence

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/internal/logs/inventory"
)

// RunLabel is set on every namespace that the Kubernetes e2e framework creates. Its value
// identifies the suite process.
const RunLabel = "e2e-run"

// namespaces finds the spec's namespaces and collects their contents.
func (s *collection) namespaces(ctx context.Context) error {
	s.spaces = slices.Clone(s.event.Namespaces)
	if len(s.spaces) == 0 {
		list, err := s.api.Client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: s.selector()})
		if err != nil {
			return err
		}
		s.spaces = s.specNamespaces(list.Items)
	}
	for _, ns := range s.spaces {
		s.tryAPI(ctx, "events in "+ns, func(ctx context.Context) error { return s.events(ctx, ns) })
		s.tryAPI(ctx, "pods in "+ns, func(ctx context.Context) error { return s.pods(ctx, ns, nil) })
	}
	if len(s.spaces) == 0 {
		return nil
	}
	kinds, err := s.api.Kinds(ctx)
	for _, k := range kinds {
		if !k.Namespaced {
			continue
		}
		for _, ns := range s.spaces {
			s.tryAPI(ctx, k.Name+" in "+ns, func(ctx context.Context) error { return s.objects(ctx, k, ns) })
		}
	}
	return err
}

func (s *collection) selector() string {
	if s.event.RunID == "" {
		return ""
	}
	return RunLabel + "=" + s.event.RunID
}

// specNamespaces returns the namespaces created since the spec started. If it finds none, as with
// an unknown start time or clock skew, it returns all of the test process's active namespaces.
func (s *collection) specNamespaces(list []corev1.Namespace) []string {
	var since, active []string
	for _, ns := range list {
		// API timestamps have one-second resolution.
		if !s.start.IsZero() && !ns.CreationTimestamp.Time.Before(s.start.Truncate(time.Second)) {
			since = append(since, ns.Name)
		}
		if s.event.RunID != "" && ns.DeletionTimestamp == nil {
			active = append(active, ns.Name)
		}
	}
	if len(since) > 0 {
		return since
	}
	return active
}

func (s *collection) objects(ctx context.Context, k inventory.Kind, ns string) error {
	text, err := s.api.Objects(ctx, k, ns)
	s.files.Put(ns+"/"+k.Name+".yaml", text, maxFileSize, collect.Head)
	return err
}

func (s *collection) events(ctx context.Context, ns string) error {
	list, err := s.api.Client.CoreV1().Events(ns).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	s.files.Put(ns+"/events.txt", inventory.EventTable(list.Items), maxFileSize, collect.Tail)
	return nil
}

// nodeEvents saves the node events recorded since the spec started.
func (s *collection) nodeEvents(ctx context.Context) error {
	list, err := s.api.Client.CoreV1().Events(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.kind=Node"})
	if err != nil {
		return err
	}
	since := slices.DeleteFunc(list.Items, func(e corev1.Event) bool {
		return inventory.EventTime(&e).Before(s.start.Truncate(time.Second))
	})
	s.files.Put("nodes/events.txt", inventory.EventTable(since), maxFileSize, collect.Tail)
	return nil
}
