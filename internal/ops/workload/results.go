package workload

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// This file turns the last look into a Verdict.

const reasonElsewhere = "no pod runs on a changed node"

// isBack reports whether a workload works, on whichever node.
func (r Result) isBack() bool { return r.Status == StatusWorking || r.Reason == reasonElsewhere }

func (c *Check) verdictOf(ctx context.Context, l look, logs logFindings) *Verdict {
	v := &Verdict{Broken: []Broken{}, Warnings: logs.warnings, NotChecked: logs.unread, Trial: c.opt.Trial, Watch: c.opt.Watch}
	results := map[Ref]Result{}
	for _, ref := range l.all() {
		results[ref] = c.judge.untested(ref, l.State)
	}
	c.judge.addStandings(v, results, l)
	c.judge.addRuns(v, results, l)

	slices.SortFunc(v.Broken, func(a, b Broken) int { return compareRefs(a.Ref, b.Ref) })
	c.explain(ctx, v, l)
	for _, b := range v.Broken {
		results[b.Ref] = Result{Ref: b.Ref, Status: StatusBroken, Reason: b.Cause}
	}
	for _, ref := range slices.SortedFunc(maps.Keys(results), compareRefs) {
		r := results[ref]
		r.System = l.IsSystem(ref) || c.Before().IsSystem(ref)
		r.WasBroken = c.judge.expected[ref] != nil && c.judge.expected[ref].WasBroken
		v.All = append(v.All, r)
	}

	v.Ready = len(v.Broken) == 0
	users := v.users()
	v.NothingTested = c.opt.Trial && len(users) > 0 && len(withStatus(users, StatusNotTested)) == len(users)
	v.Move = c.moveCommands(ctx, users, l.State)
	return v
}

// untested returns the result of a workload that has no expectation, or needs no pods.
func (j *judge) untested(ref Ref, now *State) Result {
	r := Result{Ref: ref, Status: StatusNotTested, Idle: true}
	hasNoPods := len(now.Pods(ref)) == 0
	switch {
	case ref.Kind == kindDaemonSet && now.controllers[ref].replicas == 0:
		r.Reason = "it selects no node"
	case ref.hasReplicas() && now.controllers[ref].replicas == 0:
		r.Reason = "it is scaled to zero"
	case j.discarded.Has(ref):
		r.Reason = "its data was deleted with its node, as requested"
	case j.before.identityOf(ref) == "":
		r.Reason = "it was created during the change"
		r.Idle = false
	case ref.isBatch() && j.before.isFailing(ref):
		r.Reason = "it was failing before the change" + whyUnready(j.before.Pods(ref))
		r.Idle = ref.Kind == kindJob && hasNoPods
	case ref.isBatch(), !ref.hasReplicas() && hasNoPods:
		r.Reason = "it has finished"
	default:
		r.Reason = "it was not ready before the change" + whyUnready(j.before.Pods(ref))
		r.Idle = false
		r.staysUnready = !slices.ContainsFunc(now.Pods(ref), readiness.PodReady)
	}
	return r
}

// whyUnready returns a suffix for a reason. It leaves out the kubelet's messages, which may quote secrets.
func whyUnready(pods []*corev1.Pod) string {
	if pod, found := xslices.Find(pods, isUnschedulable); found {
		reason, _, _ := strings.Cut(conditionOf(pod, corev1.PodScheduled).Message, " preemption: ")
		return ": " + strings.TrimSuffix(reason, ".")
	}
	for _, c := range xslices.FlatMap(pods, containersOf) {
		if c.failsProbe() {
			return ": container " + c.Name + " failed its probe"
		}
		if _, crashed := c.lastCrash(); crashed {
			return ": container " + c.Name + " had crashed"
		}
		if c.State.Waiting != nil {
			return ": " + c.State.Waiting.Reason
		}
	}
	return ""
}

func (j *judge) addStandings(v *Verdict, results map[Ref]Result, l look) {
	for _, s := range l.standings {
		v.Workloads++
		tested := xslices.Filter(s.back, j.isTested)
		reason := reasonElsewhere
		for _, pod := range s.young { // the time is up
			if _, crashed := j.lastCrashOf(pod, s.Ref); crashed {
				s.down = append(s.down, pod)
			} else {
				s.back = append(s.back, pod)
				reason = "it had only just become ready at the timeout"
			}
		}

		switch {
		case s.isShort():
			v.Broken = append(v.Broken, Broken{Ref: s.Ref, ReadyPods: len(s.back), WantedPods: s.wanted, Pod: j.worst(s, l.State)})
		case s.wanted == 0:
		case len(tested) == 0:
			results[s.Ref] = Result{Ref: s.Ref, Status: StatusNotTested, Reason: reason}
		default:
			results[s.Ref] = Result{Ref: s.Ref, Status: StatusWorking, Reason: "it is ready on " + nodesOf(tested)}
			j.addComparisons(v, s.Ref, tested, l.State)
		}
	}
}

// addComparisons adds what the measurements of a working workload have shown, or could not show.
func (j *judge) addComparisons(v *Verdict, ref Ref, tested []*corev1.Pod, now *State) {
	if pod, found := xslices.Find(tested, func(pod *corev1.Pod) bool { return j.compared[pod.UID].warning != "" }); found {
		v.Warnings = append(v.Warnings, Warning{Ref: ref, Text: "pod " + pod.Name + " " + j.compared[pod.UID].warning})
	}
	if pod, found := xslices.Find(tested, func(pod *corev1.Pod) bool { return j.compared[pod.UID].err != nil }); found {
		v.NotChecked = append(v.NotChecked, Warning{Ref: ref, Text: "its ports and probes: " + j.compared[pod.UID].err.Error()})
	}
	if !j.isTrial || now.IsSystem(ref) {
		return
	}

	e := j.expected[ref]
	unknown := errors.New("an earlier command could not measure that")
	if e.Behavior == nil {
		text := "its ports and probes before the change: " + cmp.Or(e.unmeasured, unknown).Error()
		v.NotChecked = append(v.NotChecked, Warning{Ref: ref, Text: text})
	}
	lacksLog := func(c container) bool {
		_, hasBaseline := e.Complaints[c.Name]
		return c.mustRun && !hasBaseline
	}
	if slices.ContainsFunc(containersOf(tested[0]), lacksLog) {
		v.NotChecked = append(v.NotChecked, Warning{Ref: ref, Text: "its log before the change: " + cmp.Or(e.unreadLogs, unknown).Error()})
	}
}

// worst returns the pod that best explains a broken workload, or nil.
func (j *judge) worst(s standing, now *State) *corev1.Pod {
	failed := xslices.Filter(now.pods[s.Ref], func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodFailed })
	if pods := slices.Concat(xslices.Filter(s.down, j.isTested), s.down, failed); len(pods) > 0 {
		return pods[0]
	}
	return nil
}

func (j *judge) lastCrashOf(pod *corev1.Pod, ref Ref) (crash, bool) {
	for _, c := range containersOf(pod) {
		if last, crashed := j.crashOf(pod, c, j.expected[ref]); crashed {
			return last, true
		}
	}
	return crash{}, false
}

// nodesOf names the nodes of some pods, or counts them if they are many.
func nodesOf(pods []*corev1.Pod) string {
	const most = 3
	nodes := sets.List(sets.New(xslices.Map(pods, func(pod *corev1.Pod) string { return pod.Spec.NodeName })...))
	if len(nodes) > most {
		return status.Count(len(nodes), "node")
	}
	return strings.Join(nodes, ", ")
}

func (j *judge) addRuns(v *Verdict, results map[Ref]Result, l look) {
	for _, r := range l.runs {
		if _, exists := results[r.Ref]; !exists {
			continue
		}
		willRun := j.isTrial && r.Kind == kindCronJob && l.controllers[r.Ref].replicas > 0
		isIdle := r.status == StatusNotTested && r.warning == "" && len(l.Pods(r.Ref)) == 0 && !willRun
		if r.status == StatusNotTested && j.expected[r.Ref].WasBroken {
			r.reason = "an earlier change broke it, and no run has succeeded since"
			isIdle = false
		}
		results[r.Ref] = Result{Ref: r.Ref, Status: r.status, Reason: r.reason, Idle: isIdle}
		if r.status == StatusBroken {
			v.Workloads++ // so that it is never less than the number of broken ones
			v.Broken = append(v.Broken, Broken{Ref: r.Ref, WantedPods: 1, Pod: r.pod})
		}
		if r.warning != "" {
			v.Warnings = append(v.Warnings, Warning{Ref: r.Ref, Text: r.warning})
		}
	}
}

// moveCommands returns the commands that replace the pods of untested workloads while only the changed
// nodes accept pods. They leave the workloads' specs alone, so the stored expectations still apply.
func (c *Check) moveCommands(ctx context.Context, users []Result, now *State) []string {
	pods := map[string][]string{}
	for _, r := range users {
		isMovable := r.Reason == reasonElsewhere && r.hasReplicas() && r.Kind != kindDaemonSet
		if pod, found := xslices.Find(now.Pods(r.Ref), canMove); found && isMovable {
			pods[r.Namespace] = append(pods[r.Namespace], pod.Name)
		}
	}
	if len(pods) == 0 {
		return nil
	}
	others := c.otherOpenNodes(ctx)
	if others == "" {
		return nil
	}

	kubectl := "kluster kubectl --cluster " + c.cluster.Name + " -- "
	commands := []string{kubectl + "cordon " + others}
	for _, namespace := range slices.Sorted(maps.Keys(pods)) {
		commands = append(commands, kubectl+"delete pod --namespace "+namespace+" "+strings.Join(pods[namespace], " "))
	}
	return append(commands, kubectl+"uncordon "+others)
}

// canMove is false for a pod with a PVC, because kluster's volumes are local.
func canMove(pod *corev1.Pod) bool {
	return !slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
}

// otherOpenNodes names the unchanged nodes that are not cordoned. It returns "" if no changed node accepts pods.
func (c *Check) otherOpenNodes(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, baselineTimeout)
	defer cancel()
	nodes, err := c.cluster.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return "" // it is only advice
	}

	var others []string
	hasTarget := false
	for _, n := range xslices.Filter(nodes.Items, func(n corev1.Node) bool { return !n.Spec.Unschedulable }) {
		if !c.judge.changed.Has(n.Name) {
			others = append(others, n.Name)
		} else if !slices.ContainsFunc(n.Spec.Taints, isLastingTaint) {
			hasTarget = true
		}
	}
	if !hasTarget {
		return ""
	}
	return strings.Join(others, " ")
}

// isLastingTaint ignores the taints that follow a node's conditions, which may be seconds behind.
func isLastingTaint(t corev1.Taint) bool {
	return t.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
}
