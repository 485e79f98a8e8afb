package component

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// This file verifies a runtime, a shim or a kubelet by starting a pod.

// baselineTimeout is short, because a failure before the change only excuses one afterwards.
const baselineTimeout = 20 * time.Second

// startsPods reports whether every new pod depends on the component.
func (c component) startsPods() bool { return c.kind == unit || c.kind == runtime }

func (j *job) testPod(c component, timeout time.Duration) agentapi.TryPod {
	pod := agentapi.TryPod{ByKubelet: c.unit == kubeletUnit, SandboxOnly: c.handler == nodespec.HandlerShim, Timeout: timeout}
	if c.unit == "" && j.runtime.SupportsRuntimeClasses {
		pod.Handler = c.name
	}
	return pod
}

// tryOldBinaries finds the test pods that fail before the change.
func (j *job) tryOldBinaries(ctx context.Context) error {
	for _, it := range j.affected() {
		_, isInstalled := j.replacement(it.name)
		if !it.startsPods() || it.handler != "" && !isInstalled {
			continue
		}
		problem, err := agentclient.TryPod(ctx, j.Node, j.testPod(it.component, min(j.opt.Timeout, baselineTimeout)))
		if err != nil {
			return err
		}
		if problem != "" {
			j.failedBefore = append(j.failedBefore, it.name)
		}
	}
	return nil
}

func (j *job) tryPod(ctx context.Context, c component) error {
	err := j.inSession(j.opt.Timeout).check(ctx, j.suspects(c), agentapi.StepTryPod.With(j.testPod(c, j.opt.Timeout)))
	if err == nil || ctx.Err() != nil || !slices.Contains(j.failedBefore, c.name) {
		return err
	}
	j.env.Reporter.Note("warning: %v; the change stays, because %s could not start that pod before either", err, j.Name)
	return nil
}

// suspects names the components that may have kept a test pod from starting. The kubelet is tried last.
func (j *job) suspects(tried component) string {
	var names []string
	for _, it := range j.running() {
		if it.startsPods() && it.unit != kubeletUnit {
			names = append(names, it.name)
		}
	}
	if tried.unit == kubeletUnit || len(names) == 0 {
		return tried.name
	}
	return strings.Join(names, " or ")
}
