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

	"github.com/kluster-project/kluster/provider"
)

const (
	// killed is the exit code of SIGKILL.
	killed = 137
	// keptLog is how many bytes of a node's log outlive its pod.
	keptLog = 16 << 10
	// answerTime bounds what is asked of a pod that goes anyway; its host node may be dead.
	answerTime = 10 * time.Second
)

// StopNode implements provider.Stopper.
func (p *Provider) StopNode(ctx context.Context, id string, grace time.Duration) error {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return err
	}
	return explain(p.stop(ctx, r, pod, grace, 0), "stopping node %q", r.Name)
}

// KillNode implements provider.Stopper, for KILL.
func (p *Provider) KillNode(ctx context.Context, id, signal string) error {
	r, pod, err := p.lookUp(ctx, id)
	switch {
	case err != nil:
		return err
	case signal != "KILL" || r.Pod == nil:
		err = provider.Unable("in a host cluster only pods take a signal, and only KILL")
	case !runs(pod):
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
	if runs(pod) {
		log = cmp.Or(p.lastLook(ctx, r, code == killed), log)
	}
	err := p.change(ctx, r.id(), func(r *record) { r.Wanted, r.ExitCode, r.Log = provider.StateStopped, code, log })
	if err != nil || r.Pod == nil {
		return err
	}
	if err := p.scale(ctx, r, 0); err != nil {
		return err
	}
	return p.endPods(ctx, r.at.Namespace, partLabel+"="+r.at.Name, grace)
}

// lastLook keeps what must be known of a node that is down, and gives the end of its log. A node
// that does not answer is stopped all the same.
func (p *Provider) lastLook(ctx context.Context, r *record, crash bool) string {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var log bytes.Buffer
	err := errors.Join(p.keepCurrent(ctx, r), p.Logs(ctx, r.id(), provider.LogOptions{}, &log))
	if crash {
		err = errors.Join(err, p.stream(ctx, r, agent("crash"), provider.Command{}))
	}
	if err != nil {
		slog.DebugContext(ctx, "stopping a node that did not answer", "node", r.Name, "error", err)
	}
	return log.String()[max(0, log.Len()-keptLog):]
}

// endPods deletes pods whose StatefulSets want none, and waits for their end. Those whose
// kubelet is silent go by force.
func (p *Provider) endPods(ctx context.Context, ns, selector string, grace time.Duration) error {
	pods, late := p.api.CoreV1().Pods(ns), time.Now().Add(grace+3*answerTime)
	return until(ctx, func() (bool, error) {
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
				err = cmp.Or(err, ignore(pods.Delete(ctx, pod.Name, *metav1.NewDeleteOptions(seconds)), apierrors.IsNotFound))
			}
		}
		return len(list.Items) == 0, err
	})
}
