package evidence

import (
	"context"
	"fmt"
	"io"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/logs/collect"
)

// mostLogs is the maximum number of container logs saved per namespace. Unready pods come first.
const mostLogs = 60

// pods saves the pod logs in a namespace. If since is nil, logs are not limited by time.
func (s *scene) pods(ctx context.Context, ns string, since *metav1.Time) error {
	list, err := s.api.Client.CoreV1().Pods(ns).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	logs := logsOf(list.Items)
	for _, l := range logs[:min(len(logs), mostLogs)] {
		s.ask(ctx, "log "+l.file(ns), func(ctx context.Context) error { return s.log(ctx, ns, l, since) })
	}
	if len(logs) > mostLogs {
		return fmt.Errorf("%d container logs omitted", len(logs)-mostLogs)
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
	slices.SortStableFunc(pods, func(a, b corev1.Pod) int {
		if ready(&a) == ready(&b) {
			return 0
		}
		if ready(&b) {
			return -1
		}
		return 1
	})
	var logs []podLog
	for _, pod := range pods {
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

func ready(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// mostLines is the maximum number of lines requested per log.
const mostLines int64 = 2000

func (s *scene) log(ctx context.Context, ns string, l podLog, since *metav1.Time) error {
	stream, err := s.api.Client.CoreV1().Pods(ns).GetLogs(l.pod, &corev1.PodLogOptions{
		Container: l.container, Previous: l.previous, Timestamps: true, TailLines: new(mostLines), SinceTime: since,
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
