// Package apicall calls a Kubernetes API server that may be starting or restarting.
package apicall

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/ownership"
)

// ApplyObject applies an object with server-side apply, forcing ownership of conflicting fields.
func ApplyObject(ctx context.Context, client dynamic.Interface, o *unstructured.Unstructured) error {
	_, err := client.Resource(ResourceOf(o.GroupVersionKind())).Namespace(o.GetNamespace()).
		Apply(ctx, o.GetName(), o, metav1.ApplyOptions{FieldManager: ownership.FieldManager, Force: true})
	return err
}

// ResourceOf returns the API resource for a kind. It corrects the wrong plurals that
// UnsafeGuessKindToResource produces, such as "gatewaies" for Gateway.
func ResourceOf(kind schema.GroupVersionKind) schema.GroupVersionResource {
	guess, _ := meta.UnsafeGuessKindToResource(kind)
	if stem, ok := strings.CutSuffix(guess.Resource, "ies"); ok && strings.ContainsAny(stem[len(stem)-1:], "aeiou") {
		guess.Resource = stem + "ys"
	}
	return guess
}

// Ignore returns nil if err matches the predicate, such as apierrors.IsNotFound, and err otherwise.
func Ignore(err error, kind func(error) bool) error {
	if kind(err) {
		return nil
	}
	return err
}

// PodState returns a pod's phase, followed by the reasons why it is unscheduled or its containers
// are waiting.
func PodState(pod *corev1.Pod) string {
	state := strings.ToLower(string(pod.Status.Phase))
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			state += ", " + strings.TrimSpace(c.Reason+" "+c.Message)
		}
	}
	for _, cs := range pod.Status.ContainerStatuses {
		if w := cs.State.Waiting; w != nil {
			state += ", " + strings.TrimSpace(w.Reason+" "+w.Message)
		}
	}
	return state
}

// PollEvery is the interval for polling the API server. It is short enough to add no noticeable
// delay, but long enough not to overload a server that has just started.
const PollEvery = 100 * time.Millisecond

// DeletedPollInterval is how often kluster checks that a cluster still exists while it polls the
// API server. Without the check, a deleted cluster would look like an unresponsive server.
const DeletedPollInterval = 2 * time.Second

// RequestTimeout limits each API request, so that a request cannot hang if the server goes down.
const RequestTimeout = 5 * time.Second

// rbacSyncTime is how long an API server may deny requests after starting, while it loads the RBAC
// rules.
const rbacSyncTime = 30 * time.Second

// deniedByRBAC reports whether err is a 403 from the authorizer rather than from an admission
// plugin.
func deniedByRBAC(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), `" cannot `)
}

// Persist retries do() until the call succeeds, the error is permanent, or ctx is done.
func Persist(ctx context.Context, what string, do func(context.Context) error) error {
	var firstDenied time.Time
	var last error
	// The last error says more than the end of ctx.
	_ = wait.Backoff{First: PollEvery}.Retry(ctx, func() error {
		bounded, cancel := context.WithTimeout(ctx, RequestTimeout)
		defer cancel()
		last = do(bounded)
		if last == nil {
			return nil
		}

		permanent := bounded.Err() == nil && Permanent(last) != nil
		if deniedByRBAC(last) {
			firstDenied = cmp.Or(firstDenied, time.Now())
			permanent = time.Since(firstDenied) > rbacSyncTime
		}
		if permanent {
			return wait.Permanent(last)
		}
		return last
	})
	if last != nil {
		return fmt.Errorf("%s: %w", what, last)
	}
	return nil
}

// Fetch is like Persist for a request that returns a value.
func Fetch[T any](ctx context.Context, what string, get func(context.Context) (T, error)) (value T, err error) {
	err = Persist(ctx, what, func(ctx context.Context) (err error) { value, err = get(ctx); return err })
	return value, err
}

// Until polls cond until it returns true or ctx is done.
func Until(ctx context.Context, cond func(context.Context) bool) error {
	return wait.Poll(ctx, wait.Steady(2*PollEvery), func(ctx context.Context) (bool, error) {
		bounded, cancel := context.WithTimeout(ctx, RequestTimeout)
		defer cancel()
		return cond(bounded), nil
	})
}

// Pods identifies the pods resource.
var Pods = schema.GroupVersionResource{Version: "v1", Resource: "pods"}

// ConfigMaps identifies the configmaps resource.
var ConfigMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
