// Package netpol enforces NetworkPolicies (networking.k8s.io/v1) for the pods on one node. It
// watches the API, compiles a plan of rules, and applies each change to a dedicated nftables table
// in one transaction.
//
// While the cluster has no policies, only policies are watched. The cluster-wide pod and namespace
// watches start with the first policy.
package netpol

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
)

const (
	// resync is how often all rules are reapplied, to undo external changes.
	resync = 30 * time.Second
	// retry is the delay before a failed update is retried.
	retry = time.Second
	// linger is how long pods stay watched after the last policy is deleted, so that a new policy
	// takes effect quickly.
	linger = time.Minute
)

// Service enforces network policies on one node.
type Service struct {
	// Node is the node's name.
	Node string
	// Policies, Pods and Namespaces list and watch their resources cluster-wide.
	Policies, Pods, Namespaces cache.ListerWatcher
	// Find gets a pod from the API. It returns nil if the pod does not exist.
	Find func(ctx context.Context, namespace, name string) (*corev1.Pod, error)
	// Apply passes rules to nft.
	Apply func(ctx context.Context, rules string) error
	// Gate blocks starting pods until their policies are enforced.
	Gate *Gate
	Log  *slog.Logger

	early early
	told  chan told
	// set is the table's current content, or nil if unknown.
	set *Rules
	// faults holds the policy errors that were last logged.
	faults string
}

// Run enforces policies until ctx is done. It leaves the table in place for running pods, and the
// next Run takes it over.
func (s *Service) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	defer s.Gate.close()
	s.early, s.told = early{}, make(chan told)
	ctx, stop := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop()
	view := &view{policies: kube.Follow[*networkingv1.NetworkPolicy](ctx, s.Policies, strip, wake, s.Log)}
	defer view.stop()
	for {
		pause := resync
		world, known := s.look(ctx, view, wake)
		if held := !known || s.hold(ctx, world); !held || s.early.waiting() {
			pause = retry
		}
		for _, a := range s.early.strangers() {
			a.asked = true
			asking.Go(func() { s.ask(ctx, a) })
		}
		timer := time.NewTimer(pause)
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-wake:
		case a := <-s.Gate.arrivals:
			s.early.add(a)
		case t := <-s.told:
			s.early.hear(t)
		case <-timer.C:
			s.forget()
		}
		timer.Stop()
	}
}

// findTime is the timeout for a direct pod lookup.
const findTime = 5 * time.Second

// ask looks up a pod that has not appeared in the watch, which can lag after an API outage. The pod
// is released without policies only if the API does not have it, as with a static pod.
func (s *Service) ask(ctx context.Context, a *arrival) {
	asking, cancel := context.WithTimeout(ctx, findTime)
	defer cancel()
	t := told{arrival: a}
	if t.pod, t.err = s.Find(asking, a.Namespace, a.Pod); t.err != nil {
		s.Log.Warn("delaying pod start: cannot get the pod from the API to determine its network policies", "pod", a.Namespace+"/"+a.Pod, "error", t.err)
		wait.For(asking, retry)
	}
	select {
	case s.told <- t:
	case <-ctx.Done():
	}
}

// view holds the watches: always policies, and pods and namespaces while policies exist.
type view struct {
	policies   *kube.Objects[*networkingv1.NetworkPolicy]
	pods       *kube.Objects[*corev1.Pod]
	namespaces *kube.Objects[*corev1.Namespace]
	// unused is when the last policy was deleted.
	unused time.Time
}

// look returns the cluster state that the policies depend on. known is false until all of it has
// been listed.
func (s *Service) look(ctx context.Context, v *view, wake chan<- struct{}) (w World, known bool) {
	policies, listed := v.policies.All()
	w = World{Node: s.Node, Policies: policies}
	if !listed {
		return w, false
	}
	if len(policies) == 0 {
		v.rest()
		return w, true
	}
	if v.unused = (time.Time{}); v.pods == nil {
		v.pods = kube.Follow[*corev1.Pod](ctx, s.Pods, strip, wake, s.Log)
		v.namespaces = kube.Follow[*corev1.Namespace](ctx, s.Namespaces, strip, wake, s.Log)
	}
	var pods, namespaces bool
	w.Pods, pods = v.pods.All()
	w.Namespaces, namespaces = v.namespaces.All()
	if !pods || !namespaces {
		return w, false
	}
	w.Pods = s.early.join(w.Pods)
	return w, true
}

// rest stops the pod and namespace watches once they have been unused for linger.
func (v *view) rest() {
	switch {
	case v.pods == nil:
	case v.unused.IsZero():
		v.unused = time.Now()
	case time.Since(v.unused) > linger:
		v.stopPods()
	}
}

func (v *view) stopPods() {
	if v.pods != nil {
		v.pods.Stop()
		v.namespaces.Stop()
		v.pods, v.namespaces = nil, nil
	}
}

func (v *view) stop() {
	v.policies.Stop()
	v.stopPods()
}

// hold enforces w's policies on the node and reports whether it succeeded.
func (s *Service) hold(ctx context.Context, w World) bool {
	none := len(w.Policies) == 0
	gate := s.Gate.Shut
	if none {
		gate = s.Gate.Lift
	}
	if err := gate(); err != nil {
		s.Log.Error("pods may start before their network policies are enforced", "error", err)
	}
	if !s.setRules(ctx, w) {
		return false
	}
	s.early.settle(none)
	return true
}

func (s *Service) setRules(ctx context.Context, w World) bool {
	plan := Compile(w)
	s.tell(plan.Faults)
	rules := Render(plan)
	anew := s.set == nil || s.set.Empty() != rules.Empty()
	text := rules.Replace()
	if !anew {
		text = rules.Update(*s.set)
	}
	if text == "" {
		return true
	}
	if err := s.Apply(ctx, text); err != nil {
		s.set = nil
		s.Log.Error("cannot apply network policy rules", "error", err)
		return false
	}
	if anew {
		s.Log.Info("applied network policies", "policies", len(w.Policies), "isolated addresses", plan.addressCount())
	}
	s.set = &rules
	return true
}

// forget makes the next update replace the whole table, if there is one.
func (s *Service) forget() {
	if s.set != nil && !s.set.Empty() {
		s.set = nil
	}
}

// tell logs invalid policy parts, unless they are the same as last time.
func (s *Service) tell(faults []string) {
	text := strings.Join(faults, "; ")
	if text != s.faults && text != "" {
		s.Log.Warn("parts of network policies are invalid and allow no traffic", "faults", text)
	}
	s.faults = text
}
