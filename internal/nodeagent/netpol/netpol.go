// Package netpol enforces NetworkPolicies (networking.k8s.io/v1) for the pods on one node. It
// watches the API, compiles a plan of rules, and applies each change to a dedicated nftables table
// in one transaction.
//
// NetworkPolicies are always watched. The cluster-wide watches on pods and namespaces start only
// when the first policy appears.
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
	// linger is how long the pod watch keeps running after the last policy is deleted, so that a
	// new policy takes effect quickly.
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

	// canReport tells whether the kernel can log packets.
	canReport    func() bool
	startingPods startingPods
	lookupResult chan lookupResult
	// The set field holds the rules that are currently in the nftables table, or nil if unknown.
	set *Rules
	// problems holds the policy errors that were last logged.
	problems string
}

// Run enforces policies until ctx is done. On exit it leaves the nftables table in place, so that
// running pods stay protected. The next Run takes over that table.
func (s *Service) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	defer s.Gate.close()
	s.startingPods, s.lookupResult = startingPods{}, make(chan lookupResult)
	ctx, stop := context.WithCancel(ctx)
	var lookups sync.WaitGroup
	defer lookups.Wait()
	defer stop()
	view := &view{policies: kube.Follow[*networkingv1.NetworkPolicy](ctx, s.Policies, strip, wake, s.Log)}
	defer view.stop()
	for {
		pause := resync
		state, known := s.currentState(ctx, view, wake)
		if ok := !known || s.enforce(ctx, state); !ok || s.startingPods.waiting() {
			pause = retry
		}
		for _, a := range s.startingPods.dueForLookup() {
			a.lookingUp = true
			lookups.Go(func() { s.ask(ctx, a) })
		}
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case a := <-s.Gate.arrivals:
			s.startingPods.add(a)
		case t := <-s.lookupResult:
			s.startingPods.handleLookup(t)
		case <-time.After(pause):
			s.forget()
		}
	}
}

const lookupTimeout = 5 * time.Second

// ask fetches a starting pod from the API server, because the watch can lag after an outage. If the
// pod is not found (a new static pod, for example), it may start. Other errors keep it blocked.
func (s *Service) ask(ctx context.Context, a *startingPod) {
	lookups, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	t := lookupResult{startingPod: a}
	if t.pod, t.err = s.Find(lookups, a.Namespace, a.Pod); t.err != nil {
		s.Log.Warn("delaying pod start: cannot get the pod from the API to determine its network policies", "pod", a.Namespace+"/"+a.Pod, "error", t.err)
		wait.For(lookups, retry)
	}
	select {
	case s.lookupResult <- t:
	case <-ctx.Done():
	}
}

// view holds the API watches. Policies are always watched. Pods and namespaces are only watched
// while policies exist.
type view struct {
	policies   *kube.Objects[*networkingv1.NetworkPolicy]
	pods       *kube.Objects[*corev1.Pod]
	namespaces *kube.Objects[*corev1.Namespace]
	// unused is the time at which the last policy was deleted.
	unused time.Time
}

// currentState returns the cluster state that the policies depend on. known is false until all of
// it has been listed.
func (s *Service) currentState(ctx context.Context, v *view, wake chan<- struct{}) (w State, known bool) {
	policies, listed := v.policies.All()
	w = State{Node: s.Node, Policies: policies}
	if !listed {
		return w, false
	}
	if len(policies) == 0 {
		v.stopIdleWatches()
		return w, true
	}
	v.unused = (time.Time{})
	if v.pods == nil {
		v.pods = kube.Follow[*corev1.Pod](ctx, s.Pods, strip, wake, s.Log)
		v.namespaces = kube.Follow[*corev1.Namespace](ctx, s.Namespaces, strip, wake, s.Log)
	}
	var pods, namespaces bool
	w.Pods, pods = v.pods.All()
	w.Namespaces, namespaces = v.namespaces.All()
	if !pods || !namespaces {
		return w, false
	}
	w.Pods = s.startingPods.join(w.Pods)
	return w, true
}

// stopIdleWatches stops watching pods and namespaces once no policy has existed for a while.
func (v *view) stopIdleWatches() {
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

// enforce applies the network policies to the node and reports whether it succeeded.
func (s *Service) enforce(ctx context.Context, w State) bool {
	none := len(w.Policies) == 0
	gate := s.Gate.Enable
	if none {
		gate = s.Gate.Disable
	}
	if err := gate(); err != nil {
		s.Log.Error("pods may start before their network policies are enforced", "error", err)
	}
	if !s.setRules(ctx, w) {
		return false
	}
	s.startingPods.settle(none)
	return true
}

func (s *Service) setRules(ctx context.Context, w State) bool {
	plan := Compile(w)
	s.logProblems(plan.Problems)
	plan.ReportsDrops = len(plan.Groups) > 0 && s.canReport != nil && s.canReport()
	rules := Render(plan)
	replace := s.set == nil || s.set.Empty() != rules.Empty()
	text := rules.Replace()
	if !replace {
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
	if replace {
		s.Log.Info("applied network policies", "policies", len(w.Policies), "isolated addresses", plan.addressCount())
	}
	s.set = &rules
	return true
}

// forget discards the cached content of the nftables table, so that the next update replaces the
// whole table. It does nothing if no table exists.
func (s *Service) forget() {
	if s.set != nil && !s.set.Empty() {
		s.set = nil
	}
}

// logProblems logs invalid policy parts, unless they are the same as last time.
func (s *Service) logProblems(problems []string) {
	text := strings.Join(problems, "; ")
	if text != s.problems && text != "" {
		s.Log.Warn("parts of network policies are invalid and allow no traffic", "faults", text)
	}
	s.problems = text
}
