package workload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/logs"
)

// explain sets the causes of the broken workloads, and hides secrets in all that the verdict quotes.
func (c *Check) explain(ctx context.Context, v *Verdict, l look) {
	if len(v.Broken)+len(v.Warnings) == 0 {
		return
	}
	secrets := logs.Secrets(ctx, c.cluster.Env, c.cluster.Name)
	redactor, err := secrets.Redactor(), secrets.Err()
	if err != nil {
		c.cluster.Reporter.Note("container logs are left out: %v", err)
	}
	hideLine := func(line string) string {
		if err != nil {
			return ""
		}
		return redactor.Hide(line)
	}

	if len(v.Broken) > 0 {
		bounded, cancel := context.WithTimeout(ctx, baselineTimeout)
		defer cancel()
		_ = l.readEvents(bounded, c.cluster.Client) // the pods' statuses explain most
	}
	for i, b := range xslices.ParallelMap(v.Broken, func(b Broken) Broken { return c.withCause(ctx, b, l.State) }) {
		b.Cause, b.Line = redactor.Hide(b.Cause), hideLine(b.Line)
		v.Broken[i] = b
	}
	for i, w := range v.Warnings {
		v.Warnings[i].Text, v.Warnings[i].Line = redactor.Hide(w.Text), hideLine(w.Line)
	}
}

// withCause sets the most likely cause, from the workload's pod or else from its controller.
func (c *Check) withCause(ctx context.Context, b Broken, now *State) Broken {
	facts := diagnose.Facts{Since: c.judge.expected[b.Ref].Since, Now: now.at, Events: now.eventsOf(b)}
	switch {
	case b.Pod != nil && !now.silent[b.Pod.Spec.NodeName].IsZero():
		b.Cause = fmt.Sprintf("pod %s is on %s, which does not respond", b.Pod.Name, b.Pod.Spec.NodeName)
		return b
	case b.Pod != nil:
		facts.Pods, facts.Logs = []corev1.Pod{*b.Pod}, c.logsOf(ctx, b.Pod)
		if cause, container := c.judge.hiddenCause(b); cause != "" {
			b.Cause, b.Line = cause, lastWords(facts.Logs, container)
			b.FailsMeasurement = c.judge.isReady(b.Pod) && c.judge.compared[b.Pod.UID].fault != ""
			return b
		}
		current := stepOf(b.Pod, facts.Events)
		facts.Events = current.events
		b.Cause = fmt.Sprintf("pod %s %s: it is %s", b.Pod.Name, current.text, apicall.PodState(b.Pod))
	case b.Kind == kindPod:
		b.Cause = "it was deleted, and has no controller to create it again"
		return b
	default:
		b.Cause = "its controller has not replaced the missing pods"
	}

	causes := diagnose.Causes(facts, nil)
	if b.Pod != nil && !c.judge.restarted[b.Pod.Spec.NodeName].IsZero() {
		if _, crashed := c.judge.lastCrashOf(b.Pod, b.Ref); !crashed { // any exit is from the node's restart
			causes = xslices.Filter(causes, func(cause diagnose.Cause) bool { return cause.Kind != diagnose.KindExit })
		}
	}
	if b.Pod != nil && !slices.ContainsFunc(facts.Events, isWarning) { // the step says more than the length of the wait
		causes = xslices.Filter(causes, func(cause diagnose.Cause) bool { return cause.Kind != diagnose.KindWaiting })
	}
	if len(causes) > 0 {
		b.Cause, b.Line = causes[0].Text, causes[0].Line
	}
	return b
}

func isWarning(e corev1.Event) bool { return e.Type == corev1.EventTypeWarning }

// hiddenCause describes a failure for which Kubernetes reports no error, or returns "". It also returns the
// name of the container, or "" if it could be any.
func (j *judge) hiddenCause(b Broken) (cause, container string) {
	last, crashed := j.lastCrashOf(b.Pod, b.Ref)
	fault := j.compared[b.Pod.UID].fault
	switch name := diagnose.RunningInitContainer(b.Pod); {
	case name != "" && !crashed:
		return fmt.Sprintf("init container %s of pod %s does not finish", name, b.Pod.Name), name
	case !j.isReady(b.Pod):
		return "", ""
	case fault != "":
		return fmt.Sprintf("pod %s is Ready, but %s", b.Pod.Name, fault), ""
	case crashed && last.reason != diagnose.ReasonOOM:
		ran := last.length().Round(time.Second)
		cause = fmt.Sprintf("container %s of pod %s exited with code %d after %s", last.container, b.Pod.Name, last.code, ran)
		return cause, last.container
	}
	return "", ""
}

func lastWords(all []*diagnose.Log, container string) string {
	for _, l := range all {
		if line := l.LastWords(); line != "" && (container == "" || l.Container == container) {
			return line
		}
	}
	return ""
}

func (s *State) eventsOf(b Broken) []corev1.Event {
	return xslices.Filter(s.events, func(e corev1.Event) bool {
		isAboutPod := b.Pod != nil && e.InvolvedObject.UID == b.Pod.UID
		return isAboutPod || s.workloadOf(e.InvolvedObject) == b.Ref
	})
}

// logsOf returns the log of each container's last crash, or else of its current run. It skips logs that it
// cannot read.
func (c *Check) logsOf(ctx context.Context, pod *corev1.Pod) []*diagnose.Log {
	var all []*diagnose.Log
	for _, s := range containersOf(pod) {
		_, crashed := s.lastCrash()
		if !crashed && !s.isRunning() {
			continue
		}
		options := tailOf(s.Name)
		options.Previous = crashed && s.isRunning()
		text, err := c.readSettledLog(ctx, pod, options)
		if err != nil {
			continue
		}

		l := &diagnose.Log{Node: pod.Spec.NodeName, LogName: diagnose.LogName{
			Namespace: pod.Namespace, Pod: pod.Name, Container: s.Name, PodUID: pod.UID, Attempt: int(s.RestartCount),
		}}
		l.Scan(text)
		all = append(all, l)
	}
	return all
}

// logIsGone starts the kubelet's successful reply for a container that it has just removed.
const logIsGone = "unable to retrieve container logs for "

// readSettledLog tries again while the pod's status still names a container that a newer crash has replaced.
func (c *Check) readSettledLog(ctx context.Context, pod *corev1.Pod, options corev1.PodLogOptions) ([]byte, error) {
	var text []byte
	err := wait.Backoff{Tries: 6, First: 500 * time.Millisecond}.Retry(ctx, func() (err error) {
		text, err = c.readLog(ctx, pod, options)
		if !bytes.HasPrefix(text, []byte(logIsGone)) {
			return wait.Permanent(err)
		}
		text = nil
		options.Previous = !options.Previous // the other container may have the same error
		return errors.New("the container was removed")
	})
	return text, err
}
