package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/provider"
)

const (
	// killed is the exit code of a process killed by SIGKILL.
	killed = 137
	// maxSavedLog is the number of bytes of a node's log to save when its pod is deleted.
	maxSavedLog = 16 << 10
	// requestTimeout limits requests to a pod that is about to be deleted. Such requests could
	// otherwise hang, because the pod's host node may be dead.
	requestTimeout = 10 * time.Second
)

// StopNode implements provider.Stopper.
func (p *Provider) StopNode(ctx context.Context, id string, grace time.Duration) error {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return err
	}
	return explain(p.stop(ctx, r, pod, grace, 0), "stopping node %q", r.Name)
}

// KillNode implements provider.Stopper. It supports only the KILL signal.
func (p *Provider) KillNode(ctx context.Context, id, signal string) error {
	r, pod, err := p.lookUp(ctx, id)
	switch {
	case err != nil:
		return err
	case signal != "KILL" || r.Pod == nil:
		err = provider.Unable("a host cluster supports only the KILL signal, and only for nodes that run as pods")
	case !isRunning(pod):
		err = provider.ErrNotRunning
	default:
		err = p.stop(ctx, r, pod, 0, killed)
	}
	return explain(err, "killing node %q", r.Name)
}

func (p *Provider) stop(ctx context.Context, r *record, pod *corev1.Pod, grace time.Duration, code int) error {
	if err := r.node(pod).Stoppable(); err != nil {
		return err
	}
	log := r.Log
	if isRunning(pod) {
		log = cmp.Or(p.saveState(ctx, r, code == killed), log)
	}
	err := p.change(ctx, r.id(), func(r *record) { r.Wanted, r.ExitCode, r.Log = provider.StateStopped, code, log })
	if err != nil || r.Pod == nil {
		return err
	}
	if err := p.scale(ctx, r, 0); err != nil {
		return err
	}
	return p.deletePods(ctx, r.at.Namespace, partLabel+"="+r.at.Name, grace)
}

// saveState saves the node's files that must stay readable after it stops, and returns the tail of
// its log. Errors are only logged, so that an unresponsive node can still be stopped.
func (p *Provider) saveState(ctx context.Context, r *record, crash bool) string {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var log bytes.Buffer
	err := errors.Join(p.storeMutableFiles(ctx, r), p.Logs(ctx, r.id(), provider.LogOptions{}, &log))
	if crash {
		err = errors.Join(err, p.stream(ctx, r, agent("crash"), provider.Command{}))
	}
	if err != nil {
		slog.DebugContext(ctx, "stopping an unresponsive node", "node", r.Name, "error", err)
	}
	return log.String()[max(0, log.Len()-maxSavedLog):]
}

// deletePods deletes the matching pods and waits until they are gone. Their StatefulSets must
// already be scaled down or deleted. It force-deletes pods whose kubelet does not respond.
func (p *Provider) deletePods(ctx context.Context, ns, selector string, grace time.Duration) error {
	pods, late := p.api.CoreV1().Pods(ns), time.Now().Add(grace+3*requestTimeout)
	return wait.Poll(ctx, wait.EveryExpensive(pollInterval), func(ctx context.Context) (bool, error) {
		list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			return false, err
		}
		seconds := max(1, int64(grace.Seconds()))
		if time.Now().After(late) {
			seconds = 0
		}
		for _, pod := range list.Items {
			if has := pod.DeletionGracePeriodSeconds; has == nil || *has > seconds {
				deleteErr := pods.Delete(ctx, pod.Name, *metav1.NewDeleteOptions(seconds))
				err = errors.Join(err, apicall.Ignore(deleteErr, apierrors.IsNotFound))
			}
		}
		return len(list.Items) == 0, err
	})
}
