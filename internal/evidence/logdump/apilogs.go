package logdump

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// These limit the logs that are read through the API.
const (
	maxAPILogs           = 200
	maxAPILogLines int64 = 20000
)

// apiLog is the log of a container's current or previous instance.
type apiLog struct {
	*diagnose.Log
	previous bool
}

// logsFromAPI exports the pod logs of a cluster whose nodes are out of reach.
func (e *export) logsFromAPI(ctx context.Context) {
	e.miss("node journals, "+lost, errors.New("only the API server is accessible; for a kluster cluster, use --cluster"))
	if e.withholds() {
		return
	}
	logs := apiLogsOf(e.api.Pods, diagnose.UsersPods(e.api.Objects))
	if len(logs) > maxAPILogs {
		e.miss("pod logs", fmt.Errorf("%d logs omitted (the limit is %d)", len(logs)-maxAPILogs, maxAPILogs))
		logs = logs[:maxAPILogs]
	}
	share := e.out.Share(e.MaxNodeSize)
	eachRequest(logs, func(l apiLog) {
		var text *collect.End
		e.miss(l.File, retry(ctx, requestTimeout, func(ctx context.Context) error {
			text = &collect.End{Most: maxFileSize}
			return e.readLog(ctx, l, text)
		}))
		l.Scan(share.Put(l.File, text.Bytes(), maxFileSize, collect.Tail))
	})
	for _, l := range logs {
		e.api.Logs = append(e.api.Logs, l.Log)
	}
	e.miss("pod logs", share.Err())
}

func (e *export) readLog(ctx context.Context, l apiLog, w io.Writer) error {
	opt := &corev1.PodLogOptions{Container: l.Container, Previous: l.previous, Timestamps: true, TailLines: new(maxAPILogLines)}
	if !e.Since.IsZero() {
		opt.SinceTime = &metav1.Time{Time: e.Since}
	}
	stream, err := e.API.Client.CoreV1().Pods(l.Namespace).GetLogs(l.Pod, opt).Stream(ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	_, err = io.Copy(w, stream)
	return err
}

// apiLogsOf returns the available logs: those of unready pods first, and the user's before the others.
func apiLogsOf(pods []corev1.Pod, isUsers func(namespace, pod string) bool) []apiLog {
	rank := func(pod corev1.Pod) int {
		switch {
		case !readiness.PodReady(&pod):
			return 0
		case !isUsers(pod.Namespace, pod.Name):
			return 2
		}
		return 1
	}
	var logs []apiLog
	for _, pod := range slices.SortedStableFunc(slices.Values(pods), func(a, b corev1.Pod) int { return rank(a) - rank(b) }) {
		for _, c := range history.Statuses(&pod) {
			if c.ContainerID != "" {
				logs = append(logs, apiLog{Log: logOf(pod, c.Name, int(c.RestartCount))})
			}
			// While a container waits to restart, its current and its previous log are the same.
			if last := c.LastTerminationState.Terminated; last != nil && last.Reason != history.ReasonUnknown && c.State.Waiting == nil {
				logs = append(logs, apiLog{Log: logOf(pod, c.Name, int(c.RestartCount)-1), previous: true})
			}
		}
	}
	return logs
}

// logOf names a log as the kubelet does.
func logOf(pod corev1.Pod, container string, attempt int) *diagnose.Log {
	name := fmt.Sprintf("%s_%s_%s/%s/%d.log", pod.Namespace, pod.Name, pod.UID, container, attempt)
	return &diagnose.Log{
		LogName: diagnose.LogName{Namespace: pod.Namespace, Pod: pod.Name, PodUID: pod.UID, Container: container, Attempt: attempt},
		Node:    pod.Spec.NodeName, File: path.Join(nodesDir, pod.Spec.NodeName, podsDir, name),
	}
}
