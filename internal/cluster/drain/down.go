package drain

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// noticeTime covers a change of the controller manager's leader, and its grace period for a silent node.
const noticeTime = 90 * time.Second

// AwaitDownNodes waits until the scheduler avoids the stopped and paused nodes. It would otherwise put evicted
// pods there, and they would move on only after five minutes.
func (d *Drain) AwaitDownNodes(ctx context.Context, step status.Step) error {
	var conditions []ready.Condition
	for _, n := range d.Nodes() {
		if !n.IsRunning() {
			conditions = append(conditions, d.avoided(n.Name))
		}
	}
	if len(conditions) == 0 {
		return nil
	}
	pods, err := d.pods(ctx)
	if err != nil || len(pods) == 0 {
		return err
	}

	bounded, cancel := context.WithTimeout(ctx, noticeTime)
	defer cancel()
	ready.Wait(bounded, step, conditions...) // the user may have turned the node controller off
	return context.Cause(ctx)
}

func (d *Drain) avoided(name string) ready.Condition {
	return ready.Condition{Kind: ready.KindMachine, Subject: name, Check: func(ctx context.Context) error {
		node, err := d.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return apicall.Ignore(err, apierrors.IsNotFound)
		}
		if node.Spec.Unschedulable || readiness.IsTaintedAsDown(node) {
			return nil
		}
		return fmt.Errorf("waiting for Kubernetes to notice that %s is down", name)
	}}
}
