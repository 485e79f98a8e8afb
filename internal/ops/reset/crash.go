package reset

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/logs"
)

// crashLoopError names a container that another start would not repair.
type crashLoopError struct {
	pod         *corev1.Pod
	container   corev1.ContainerStatus
	hasNewImage bool
}

func (e *crashLoopError) Error() string {
	text := fmt.Sprintf("container %s of pod %s keeps crashing", e.container.Name, nameOf(e.pod))
	if e.hasNewImage {
		text += " with the new image"
	}
	for _, state := range []corev1.ContainerState{e.container.State, e.container.LastTerminationState} {
		if exit := state.Terminated; exit != nil {
			return fmt.Sprintf("%s (%s, exit status %d)", text, exit.Reason, exit.ExitCode)
		}
	}
	return text
}

// explain adds the container's last log line, which usually has the cause.
func (r *reset) explain(ctx context.Context, crash *crashLoopError) error {
	var err error = crash
	if line := r.target.lastLogLine(ctx, crash.pod, crash.container.Name); line != "" {
		err = fmt.Errorf("%w: %s", crash, line)
	}
	return failure.With(err, logsHint(r.target.Name))
}

// lastLogLine returns "" if it cannot read the log.
func (t *target) lastLogLine(ctx context.Context, pod *corev1.Pod, container string) string {
	const maxLength = 300
	if t.Connect(ctx) != nil {
		return ""
	}
	options := &corev1.PodLogOptions{Container: container, TailLines: new(int64(10))}
	text, err := t.Client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, options).DoRaw(ctx)
	if err != nil {
		return ""
	}
	tail := strings.TrimSpace(logs.Secrets(ctx, t.Env, t.Name).Quote(string(text)))
	return fmt.Sprintf("%.*s", maxLength, tail[strings.LastIndex(tail, "\n")+1:])
}
