package workload

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/logs"
	"github.com/kluster-project/kluster/internal/logs/diagnose"
	"github.com/kluster-project/kluster/internal/logs/history"
)

// Verdict says whether the workloads that were ready before a change are ready after it.
type Verdict struct {
	Ready bool `json:"ready"`
	// Workloads is the number of workloads that were ready before, including DNS and the add-ons.
	Workloads int      `json:"workloads"`
	Broken    []Broken `json:"broken"`
	// Error says why the workloads could not be checked.
	Error string `json:"error,omitempty"`
	// Undo lists the commands that revert the change, if a workload is broken and there are any.
	Undo []string `json:"undo,omitempty"`

	// All lists every workload with its status, except the control plane.
	All      []Result  `json:"all,omitempty"`
	Warnings []Warning `json:"warnings,omitempty"`
	// NothingTested is true if the user has workloads, and a swap or an upgrade has tested none of them.
	NothingTested bool `json:"nothingTested,omitempty"`
	// Move lists the commands that move untested workloads to the changed nodes.
	Move []string `json:"move,omitempty"`
	// Check is the result of the user's own test, if there is one.
	Check *UserCheck `json:"check,omitempty"`
}

// Status says what a change has shown about a workload.
type Status string

// The statuses of a workload.
const (
	StatusWorking   Status = "working"
	StatusBroken    Status = "broken"
	StatusNotTested Status = "not tested"
)

// Result is the status of one workload.
type Result struct {
	Ref
	Status Status `json:"status"`
	Reason string `json:"reason"`
	// System is true if kluster or kubeadm installed the workload.
	System bool `json:"system,omitempty"`
}

// Warning describes a workload that is not broken, but behaves differently since the change.
type Warning struct {
	Ref
	Text string `json:"text"`
	// Line is the log line that Text refers to, if there is one.
	Line string `json:"line,omitempty"`
}

// UserCheck is the result of the command that the user passed with --check, after the change.
type UserCheck struct {
	Command  string `json:"command"`
	Passed   bool   `json:"passed"`
	ExitCode int    `json:"exitCode"`
	// Evidence is the directory with the logs that were saved after a failure.
	Evidence string `json:"evidence,omitempty"`
}

// Fails reports whether --exit-code gives status 3: a workload is broken, the workloads could not be
// checked, nothing was tested, or the user's check failed.
func (v *Verdict) Fails() bool {
	if v == nil {
		return false
	}
	return !v.Ready || v.NothingTested || v.Check != nil && !v.Check.Passed
}

func (u *UserCheck) report(to status.Reporter) {
	switch {
	case u == nil:
	case u.Passed:
		to.Note("the check passed: %s", u.Command)
	case u.Evidence == "":
		to.Note("warning: the check failed with status %d: %s", u.ExitCode, u.Command)
	default:
		to.Note("warning: the check failed with status %d: %s; logs were saved to %s", u.ExitCode, u.Command, u.Evidence)
	}
}

// Broken is a workload that has fewer ready pods than before.
type Broken struct {
	Ref
	ReadyPods  int    `json:"readyPods"`
	WantedPods int    `json:"wantedPods"`
	Cause      string `json:"cause"`
	// Line is the log line that best explains a container's exit.
	Line string `json:"line,omitempty"`
	// Changes lists what a runtime swap has changed for the workload.
	Changes []string `json:"changes,omitempty"`
	// Pod is the pod that Cause describes, or nil if the workload lacks pods.
	Pod *corev1.Pod `json:"-"`
}

func (v *Verdict) summary() string {
	switch {
	case v.Error != "":
		return "cannot check the workloads: " + v.Error
	case v.Ready:
		return fmt.Sprintf("%d of %d workloads are ready again", v.Workloads, v.Workloads)
	}
	return fmt.Sprintf("%d of %d workloads did not become ready again", len(v.Broken), v.Workloads)
}

// Report prints the verdict, if there is one.
func (v *Verdict) Report(to status.Reporter) {
	if v == nil {
		return
	}
	if v.Ready {
		to.Note("%s", v.summary())
	} else {
		to.Note("warning: %s", v.summary())
	}
	for _, b := range v.Broken {
		to.Note("  %s (%d of %d ready): %s", b.Ref, b.ReadyPods, b.WantedPods, b.Cause)
		if b.Line != "" {
			to.Note("    log: %s", b.Line)
		}
		for _, change := range b.Changes {
			to.Note("    %s", change)
		}
	}
	v.Check.report(to)
	for _, undo := range v.Undo {
		to.Note("to go back, run: %s", undo)
	}
}

func (c *Check) verdictOf(ctx context.Context, now *State, all []shortfall) *Verdict {
	verdict := &Verdict{Ready: len(all) == 0, Workloads: len(c.judge.expected), Broken: []Broken{}}
	if verdict.Ready {
		return verdict
	}
	redactor, err := logs.Redactor(ctx, c.env, c.cluster)
	if err != nil {
		c.env.Reporter.Note("warning: container logs are not shown: %v", err)
	}
	for _, short := range all {
		b := Broken{Ref: short.Ref, ReadyPods: short.ready, WantedPods: short.wanted}
		c.explain(ctx, &b, short, now, err == nil)
		b.Cause, b.Line = redactor.Hide(b.Cause), redactor.Hide(b.Line)
		verdict.Broken = append(verdict.Broken, b)
	}
	return verdict
}

// explain sets the most likely cause, from one of the workload's pods or else from its controller.
func (c *Check) explain(ctx context.Context, b *Broken, short shortfall, now *State, quotesLogs bool) {
	facts := diagnose.Facts{Since: c.before.at, Now: now.at}
	failed := xslices.Filter(now.pods[b.Ref], func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodFailed })
	switch pods := slices.Concat(short.unready, failed); {
	case len(pods) > 0:
		b.Pod = pods[0]
		b.Cause = fmt.Sprintf("pod %s is not ready: it is %s", b.Pod.Name, apicall.PodState(b.Pod))
		facts.Pods = []corev1.Pod{*b.Pod}
		if quotesLogs {
			facts.Logs = c.logsOf(ctx, b.Pod)
		}
	case b.Kind == kindPod:
		b.Cause = "it was deleted, and has no controller to create it again"
		return
	default:
		b.Cause = "its controller has not replaced the evicted pods"
	}
	for _, e := range now.events {
		about := e.InvolvedObject
		if b.Pod != nil && about.UID == b.Pod.UID || now.topOf(Ref{about.Kind, about.Namespace, about.Name}) == b.Ref {
			facts.Events = append(facts.Events, e)
		}
	}
	if causes := diagnose.Causes(facts, nil); len(causes) > 0 {
		b.Cause, b.Line = causes[0].Text, causes[0].Line
	}
}

// logsOf returns the last lines of the containers that have exited. It skips logs that it cannot read.
func (c *Check) logsOf(ctx context.Context, pod *corev1.Pod) []*diagnose.Log {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	var all []*diagnose.Log
	for _, s := range history.Statuses(pod) {
		if lastExit(s) == nil {
			continue
		}
		options := &corev1.PodLogOptions{Container: s.Name, Previous: s.State.Running != nil, Timestamps: true, TailLines: new(int64(200))}
		text, err := c.client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, options).DoRaw(ctx)
		if err != nil {
			continue
		}
		name := diagnose.LogName{Namespace: pod.Namespace, Pod: pod.Name, Container: s.Name, PodUID: pod.UID, Attempt: int(s.RestartCount)}
		l := &diagnose.Log{LogName: name, Node: pod.Spec.NodeName}
		l.Scan(text)
		all = append(all, l)
	}
	return all
}
