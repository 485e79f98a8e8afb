package evidence

import (
	"context"
	"fmt"
	"io"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/logs/collect"
)

// maxLogs limits the container logs saved per namespace. Logs of unready pods take priority.
const maxLogs = 60

// pods saves the pod logs in a namespace. If since is nil, logs are not limited by time.
func (s *collection) pods(ctx context.Context, ns string, since *metav1.Time) error {
	list, err := s.api.Client.CoreV1().Pods(ns).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	logs := logsOf(list.Items)
	for _, l := range logs[:min(len(logs), maxLogs)] {
		s.tryAPI(ctx, "log "+l.file(ns), func(ctx context.Context) error { return s.log(ctx, ns, l, since) })
	}
	if len(logs) > maxLogs {
		return fmt.Errorf("%d container logs omitted", len(logs)-maxLogs)
	}
	return nil
}

// podLog identifies the log of a container's current or previous instance.
type podLog struct {
	pod, container string
	previous       bool
}

func (l podLog) file(ns string) string {
	name := ns + "/logs/" + l.pod + "." + l.container
	if l.previous {
		name += ".previous"
	}
	return name + ".log"
}

// logsOf returns the available container logs, with unready pods first.
func logsOf(pods []corev1.Pod) []podLog {
	ready := func(pod corev1.Pod) bool { return condition.PodReady(&pod) }
	unready := xslices.Filter(pods, func(pod corev1.Pod) bool { return !ready(pod) })
	var logs []podLog
	for _, pod := range append(unready, xslices.Filter(pods, ready)...) {
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses, pod.Status.EphemeralContainerStatuses) {
			if c.ContainerID != "" {
				logs = append(logs, podLog{pod.Name, c.Name, false})
			}
			if c.RestartCount > 0 {
				logs = append(logs, podLog{pod.Name, c.Name, true})
			}
		}
	}
	return logs
}

// maxLines is the maximum number of lines requested per log.
const maxLines int64 = 2000

func (s *collection) log(ctx context.Context, ns string, l podLog, since *metav1.Time) error {
	stream, err := s.api.Client.CoreV1().Pods(ns).GetLogs(l.pod, &corev1.PodLogOptions{
		Container: l.container, Previous: l.previous, Timestamps: true, TailLines: new(maxLines), SinceTime: since,
	}).Stream(ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	text := &collect.End{Most: maxLogSize}
	_, err = io.Copy(text, stream)
	s.files.Put(l.file(ns), text.Bytes(), maxLogSize, collect.Tail)
	return err
}
