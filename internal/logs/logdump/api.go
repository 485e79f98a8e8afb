package logdump

import (
	"context"
	"fmt"
	"path"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/logs/collect"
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
	share := e.out.Share(maxAPISize)
	var nodes *corev1.NodeList
	err := bounded(ctx, func(ctx context.Context) (err error) {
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
	e.api.answers, e.api.nodes = true, nodes.Items
	share.Put(conditions, inventory.ConditionTable(nodes.Items), maxFileSize, collect.Head)
	e.miss("pods", bounded(ctx, func(ctx context.Context) error {
		list, err := e.API.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
		if err == nil {
			e.api.pods = list.Items
		}
		return err
	}))
	e.miss(events, bounded(ctx, func(ctx context.Context) error {
		list, err := e.API.Client.CoreV1().Events("").List(ctx, metav1.ListOptions{})
		if err == nil {
			share.Put(events, inventory.EventTable(list.Items), maxJournalSize, collect.Tail)
		}
		return err
	}))
	e.allKinds(ctx, share)
	e.miss("API objects", share.Err())
}

func (e *export) apiUnavailable(err error) {
	e.find(Cause{Kind: KindAPI, Text: "the API server is unavailable: " + oneLine(err.Error())})
	e.miss("API objects", err)
}

// allKinds exports the objects of every listable resource.
func (e *export) allKinds(ctx context.Context, share *collect.Share) {
	var kinds []inventory.Kind
	e.miss("API discovery", bounded(ctx, func(ctx context.Context) (err error) {
		kinds, err = e.API.Kinds(ctx)
		return err
	}))
	slots := make(chan struct{}, maxConcurrentRequests)
	var all sync.WaitGroup
	for _, k := range kinds {
		all.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			e.miss(k.Name, bounded(ctx, func(ctx context.Context) error {
				text, err := e.API.Objects(ctx, k, "")
				share.Put(path.Join(apiDir, k.Name+".yaml"), text, maxJournalSize, collect.Head)
				return err
			}))
		})
	}
	all.Wait()
}

// bounded calls the request function with a context that expires after requestTimeout.
func bounded(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, fmt.Errorf("timed out after %s", requestTimeout))
	defer cancel()
	err := request(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
