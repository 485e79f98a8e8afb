package prepare

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// Await waits for the conditions in prepare.wait, in a cluster with the given nodes.
func Await(ctx context.Context, env *cluster.Env, nodes []cluster.Node, waits []v1alpha1.Wait, step status.Step) error {
	r := &run{Job: &Job{env: env}, Target: Target{Nodes: nodes}, step: step}
	return r.waitForAll(ctx, waits)
}

func (r *run) waitForAll(ctx context.Context, waits []v1alpha1.Wait) error {
	for _, w := range waits {
		if err := r.waitFor(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// waitFor runs "kubectl wait" until it succeeds. It retries every failure, because the object or
// even its kind may not exist yet.
func (r *run) waitFor(ctx context.Context, w v1alpha1.Wait) error {
	args := []string{"kubectl", "--kubeconfig", cluster.AdminConf, "wait", "--timeout=10s", "--for=" + w.For, "--namespace=" + w.Namespace}
	switch {
	case w.Selector != "":
		args = append(args, "--selector="+w.Selector)
	case !strings.Contains(w.Resource, "/"):
		args = append(args, "--all")
	}
	args = append(args, "--", w.Resource)

	return r.substep("Waiting for "+w.Resource, func() error {
		why := "no response"
		for {
			var stderr strings.Builder
			err := r.controlPlane().Exec(ctx, provider.Command{Args: args, Stderr: &stderr})
			if err == nil {
				return nil
			}
			if ctx.Err() == nil {
				why = cmp.Or(strings.TrimSpace(stderr.String()), err.Error())
				r.step.Detail(why)
			}
			if !wait.For(ctx, applyRetryInterval) {
				return fmt.Errorf("waiting for %s of %s in namespace %s: %s", w.For, w.Resource, w.Namespace, why)
			}
		}
	})
}
