package logdump

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/internal/logs/diagnose"
	"github.com/kluster-project/kluster/internal/logs/inventory"
)

// Timeout and concurrency limit for API requests.
const (
	requestTimeout        = 15 * time.Second
	maxConcurrentRequests = 8
)

const (
	apiDir     = "api"
	conditions = apiDir + "/nodes.txt"
	events     = apiDir + "/events.txt"
	podObjects = apiDir + "/pods.yaml"
)

// apiExport holds the results from the API server.
type apiExport struct {
	diagnose.Facts
	share   *collect.Share
	answers bool
	// listed is when the pods were listed.
	listed time.Time
}

// objects exports the cluster's API objects. If the API server is unreachable, it reports that
// problem in the summary and makes no further requests.
func (e *export) objects(ctx context.Context) {
	if e.API == nil {
		if e.APIError != nil {
			e.apiUnavailable(e.APIError)
		}
		return
	}
	done := e.Reporter.Start("API objects", 0)
	defer done(nil)
	var nodes *corev1.NodeList
	err := within(ctx, requestTimeout, func(ctx context.Context) (err error) {
		nodes, err = e.API.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil && ctx.Err() != nil {
		e.miss("API objects", err) // the export was canceled, so the API server is not at fault
		return
	}
	if err != nil {
		e.apiUnavailable(err)
		return
	}
	e.api.answers, e.api.Nodes = true, nodes.Items
	e.api.share.Put(conditions, inventory.ConditionTable(nodes.Items), maxFileSize, collect.Head)
	e.miss("pods", e.listPods(ctx))
	e.miss(events, within(ctx, requestTimeout, func(ctx context.Context) error {
		list, err := e.API.Client.CoreV1().Events("").List(ctx, metav1.ListOptions{})
		if err == nil {
			e.api.Events = slices.DeleteFunc(list.Items, func(event corev1.Event) bool { return !e.covers(event.Namespace) })
		}
		return err
	}))
	e.allKinds(ctx)
	if len(e.Machines) == 0 {
		e.logsFromAPI(ctx)
	}
}

func (e *export) apiUnavailable(err error) {
	e.find(finding{Cause: diagnose.Cause{Kind: diagnose.KindAPI, Text: "the API server is unavailable: " + diagnose.OneLine(err.Error())}})
	e.miss("API objects", err)
}

func (e *export) listPods(ctx context.Context) error {
	return within(ctx, requestTimeout, func(ctx context.Context) error {
		list, err := e.API.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		e.api.listed = time.Now()
		e.api.Pods = slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return !e.covers(pod.Namespace) })
		return nil
	})
}

// allKinds exports the objects of every listable resource.
func (e *export) allKinds(ctx context.Context) {
	var kinds []inventory.Kind
	e.miss("API discovery", within(ctx, requestTimeout, func(ctx context.Context) (err error) {
		kinds, err = e.API.Kinds(ctx)
		return err
	}))
	eachRequest(kinds, func(k inventory.Kind) {
		e.miss(k.Name, within(ctx, requestTimeout, func(ctx context.Context) error { return e.kind(ctx, k) }))
	})
}

func (e *export) kind(ctx context.Context, k inventory.Kind) error {
	file := path.Join(apiDir, k.Name+".yaml")
	objects, listErr := e.API.List(ctx, k)
	objects = slices.DeleteFunc(objects, func(o unstructured.Unstructured) bool { return !e.covers(o.GetNamespace()) })
	e.mu.Lock()
	for i := range objects {
		e.api.Objects = append(e.api.Objects, diagnose.ObjectOf(&objects[i], file))
	}
	e.mu.Unlock()
	text, err := inventory.YAML(objects)
	if err != nil {
		return err
	}
	e.api.share.Put(file, text, maxJournalSize, collect.Head)
	return listErr
}

// finishObjects adds the deleted objects, once the nodes have reported them. An object that was
// deleted during the export counts as deleted.
func (e *export) finishObjects() {
	live := e.api.Facts
	e.api.Objects, e.api.Pods, e.api.Events = nil, nil, nil
	e.deletedObjects()
	gone := map[types.UID]bool{}
	for _, o := range e.api.Objects {
		gone[o.UID] = true
	}
	for _, event := range e.api.Events {
		gone[event.UID] = true
	}
	e.api.Objects = append(e.api.Objects, slices.DeleteFunc(live.Objects, func(o diagnose.Object) bool { return gone[o.UID] })...)
	e.api.Pods = append(e.api.Pods, slices.DeleteFunc(live.Pods, func(p corev1.Pod) bool { return gone[p.UID] })...)
	e.api.Events = append(e.api.Events, slices.DeleteFunc(live.Events, func(event corev1.Event) bool { return gone[event.UID] })...)
	e.api.share.Put(events, inventory.EventTable(e.api.Events), maxJournalSize, collect.Tail)
	e.miss("API objects", e.api.share.Err())
}

// eachRequest calls request for each item, maxConcurrentRequests at a time.
func eachRequest[T any](items []T, request func(T)) {
	slots := make(chan struct{}, maxConcurrentRequests)
	var all sync.WaitGroup
	for _, item := range items {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			request(item)
		})
	}
	all.Wait()
}

// within calls do with a context that expires after a timeout.
func within(ctx context.Context, timeout time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %s", timeout))
	defer cancel()
	err := do(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
