package logdump

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

// Timeout and concurrency limit for API requests.
const (
	requestTimeout        = 15 * time.Second
	maxConcurrentRequests = 8
	// kindsTimeout ends the requests for all kinds if the API server hangs halfway.
	kindsTimeout = 2 * time.Minute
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
	// complete has the resources whose objects were all listed.
	complete []string
	// lists has the content of the files with objects. They are written last, when all names are known.
	lists map[string][]byte
}

// objects exports the cluster's API objects. Each part fails alone. If all fail, the API server is a cause.
func (e *export) objects(ctx context.Context) {
	if e.API == nil {
		if e.APIError != nil {
			e.apiUnavailable(e.APIError)
		}
		return
	}
	done := e.Reporter.Start("API objects", 0)
	defer done(nil)
	var kinds []inventory.Kind
	discover := func(ctx context.Context) (err error) {
		kinds, err = e.API.Kinds(ctx)
		return err
	}
	parts := []apiPart{
		{conditions, e.listNodes}, {"pods", e.listPods}, {events, e.listEvents}, {"API discovery", discover},
	}
	errs := xslices.ParallelMap(parts, func(p apiPart) error { return retry(ctx, requestTimeout, p.read) })
	e.api.answers = slices.Contains(errs, nil)
	if !e.api.answers && ctx.Err() != nil {
		e.miss("API objects", errs[0]) // the export was canceled, so the API server is not at fault
		return
	}
	if !e.api.answers {
		e.apiUnavailable(errs[0])
		return
	}
	for i, p := range parts {
		e.miss(p.name, errs[i])
	}
	e.allKinds(ctx, kinds)
	if len(e.Machines) == 0 {
		e.logsFromAPI(ctx)
	}
}

type apiPart struct {
	name string
	read func(context.Context) error
}

func (e *export) apiUnavailable(err error) {
	e.find(finding{Cause: diagnose.Cause{Kind: diagnose.KindAPI, Text: "the API server is unavailable: " + encode.OneLine(err.Error())}})
	e.miss("API objects", err)
}

func (e *export) listNodes(ctx context.Context) error {
	list, err := e.API.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	e.api.Nodes = list.Items
	e.api.share.Put(conditions, inventory.ConditionTable(list.Items), maxFileSize, collect.Head)
	return nil
}

func (e *export) listPods(ctx context.Context) error {
	list, err := e.API.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	e.api.listed, e.api.HasAllPods = time.Now(), true
	e.api.Pods = slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return !e.covers(pod.Namespace) })
	return nil
}

func (e *export) listEvents(ctx context.Context) error {
	list, err := e.API.Client.CoreV1().Events("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	e.api.Events = slices.DeleteFunc(list.Items, func(event corev1.Event) bool { return !e.covers(event.Namespace) })
	return nil
}

// allKinds exports the objects of every listable resource.
func (e *export) allKinds(ctx context.Context, kinds []inventory.Kind) {
	ctx, cancel := context.WithTimeoutCause(ctx, kindsTimeout, fmt.Errorf("timed out after %s", kindsTimeout))
	defer cancel()
	eachRequest(kinds, func(k inventory.Kind) { e.miss(k.Name, e.kind(ctx, k)) })
}

func (e *export) kind(ctx context.Context, k inventory.Kind) error {
	file := path.Join(apiDir, k.Name+".yaml")
	var objects []unstructured.Unstructured
	listErr := retry(ctx, requestTimeout, func(ctx context.Context) (err error) {
		objects, err = e.API.List(ctx, k)
		return err
	})
	objects = slices.DeleteFunc(objects, func(o unstructured.Unstructured) bool { return !e.covers(o.GetNamespace()) })
	e.mu.Lock()
	for i := range objects {
		e.api.Objects = append(e.api.Objects, diagnose.ObjectOf(&objects[i], file))
	}
	if listErr == nil {
		e.api.complete = append(e.api.complete, k.Name)
	}
	e.mu.Unlock()
	text, err := inventory.YAML(objects)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.api.lists[file] = text
	return listErr
}

// addDeletedObjects adds the deleted objects, once the nodes have reported them. An object that was
// deleted during the export counts as deleted.
func (e *export) addDeletedObjects() {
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
}

// writeObjects writes the existing objects before the deleted ones, in case the size limit is reached.
func (e *export) writeObjects() {
	for _, dir := range []string{apiDir, deletedDir} {
		for _, file := range slices.Sorted(maps.Keys(e.api.lists)) {
			if path.Dir(file) == dir {
				e.api.share.Put(file, e.api.lists[file], maxJournalSize, collect.Head)
			}
		}
	}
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
