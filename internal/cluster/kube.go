package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/wait"
)

// fieldManager owns the fields that kluster sets in the cluster's objects.
const fieldManager = "kluster"

// ApplyObject applies an object on the server's side, as the owner of its fields.
func ApplyObject(ctx context.Context, client dynamic.Interface, o *unstructured.Unstructured) error {
	_, err := client.Resource(ResourceOf(o.GroupVersionKind())).Namespace(o.GetNamespace()).
		Apply(ctx, o.GetName(), o, metav1.ApplyOptions{FieldManager: fieldManager, Force: true})
	return err
}

// ResourceOf is the resource of a kind, by the rules of English, which
// UnsafeGuessKindToResource does not know all of: it makes "gatewaies" of Gateway.
func ResourceOf(kind schema.GroupVersionKind) schema.GroupVersionResource {
	guess, _ := meta.UnsafeGuessKindToResource(kind)
	if stem, ok := strings.CutSuffix(guess.Resource, "ies"); ok && strings.ContainsAny(stem[len(stem)-1:], "aeiou") {
		guess.Resource = stem + "ys"
	}
	return guess
}

func readyz(ctx context.Context, client *http.Client, server string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, server+"/readyz", nil)
	if err != nil {
		return fmt.Errorf("asking for /readyz: %w", err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return fmt.Errorf("reading the answer of /readyz: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("/readyz answers %s", resp.Status)
	}
	return nil
}

// Ignore gives err, or nil where the error is of this kind.
func Ignore(err error, kind func(error) bool) error {
	if kind(err) {
		return nil
	}
	return err
}

// PodState is a pod's phase and what it or its containers wait for.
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

// PollEvery is how often the API is asked while waiting: often enough not to
// show, seldom enough not to matter to an API server that has just started.
const PollEvery = 100 * time.Millisecond

// NotReady says why a node takes no pods yet; "" if it does. A node that has just got
// Ready is tainted until the controller manager has seen it.
func NotReady(n *corev1.Node) string {
	for _, cond := range n.Status.Conditions {
		if cond.Type != corev1.NodeReady {
			continue
		}
		if cond.Status != corev1.ConditionTrue {
			return cond.Message
		}
		for _, taint := range n.Spec.Taints {
			if taint.Key == corev1.TaintNodeNotReady || taint.Key == corev1.TaintNodeUnreachable {
				return "Ready, and still has the taint " + taint.Key
			}
		}
		return ""
	}
	return "no status yet"
}

// DeletedLook is how often what polls the API looks whether the cluster is still there:
// one that does not answer may have been deleted.
const DeletedLook = 2 * time.Second

// RequestTime bounds a request to an API server that may go away meanwhile.
const RequestTime = 5 * time.Second

// rbacSyncTime bounds how long a starting API server denies requests before it has loaded RBAC.
const rbacSyncTime = 30 * time.Second

// deniedByRBAC tells an authorizer's 403 from an admission plugin's.
func deniedByRBAC(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), `" cannot `)
}

// Persist calls do until it succeeds or fails for a reason that will not pass.
func Persist(ctx context.Context, what string, do func(context.Context) error) error {
	var firstDenied time.Time
	for {
		bounded, cancel := context.WithTimeout(ctx, RequestTime)
		err := do(bounded)
		late := bounded.Err() != nil
		cancel()
		if err == nil {
			return nil
		}
		permanent := !late && Permanent(err) != nil
		if deniedByRBAC(err) {
			firstDenied = cmp.Or(firstDenied, time.Now())
			permanent = time.Since(firstDenied) > rbacSyncTime
		}
		if permanent || !wait.For(ctx, PollEvery) {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

// Until asks again and again, until it is so or ctx ends. look, if not nil, sees now and then
// whether it makes sense to go on.
func Until(ctx context.Context, so func(context.Context) bool, look func(context.Context) error) error {
	for looked := time.Now(); ; {
		bounded, cancel := context.WithTimeout(ctx, RequestTime)
		ok := so(bounded)
		cancel()
		if ok {
			return nil
		}
		if look != nil && time.Since(looked) >= DeletedLook {
			looked = time.Now()
			if err := look(ctx); err != nil {
				return err
			}
		}
		if !wait.For(ctx, 2*PollEvery) {
			return context.Cause(ctx)
		}
	}
}

// Pods are the API's pods.
var Pods = schema.GroupVersionResource{Version: "v1", Resource: "pods"}

// ConfigMaps are the API's ConfigMaps.
var ConfigMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
