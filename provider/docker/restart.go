package docker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/kluster-project/kluster/provider"
)

// restartLabel marks a container whose restart policy kluster changes whenever it starts or stops
// the container. Containers created by older kluster versions lack the label and keep their policy.
const restartLabel = "io.kluster.docker.restart"

// Restart policies for containers with restartLabel.
//
// If the daemon is killed while its containers keep running, the next daemon stops them and treats
// that as a manual stop. Only the "always" policy restarts them in that case. But "always" also
// restarts containers that really were stopped manually, so stopped nodes need another policy. They
// use "unless-stopped" rather than "no", so that a node started with "docker start" still recovers
// from a crash.
const (
	policyUp   = container.RestartPolicyAlways
	policyDown = container.RestartPolicyUnlessStopped
)

// policyTimeout is the timeout for updating a stopped container's policy. The update runs even if
// the caller's context is cancelled.
const policyTimeout = 10 * time.Second

// setPolicy sets the restart policy of a stopped container. It skips running containers, because an
// update would also rewrite their cgroup limits.
func (p *Provider) setPolicy(ctx context.Context, id string, policy container.RestartPolicyMode) error {
	c, err := p.api.ContainerInspect(ctx, id)
	if err != nil {
		return explain(err)
	}
	if !needsPolicyUpdate(c, policy) {
		return nil
	}
	_, err = p.api.ContainerUpdate(ctx, c.ID, container.UpdateConfig{RestartPolicy: container.RestartPolicy{Name: policy}})
	return explain(err)
}

// needsPolicyUpdate reports whether a container's restart policy can and should be changed to the
// given policy. If the current policy is neither policyUp nor policyDown, the user set it, and it
// is kept.
func needsPolicyUpdate(c container.InspectResponse, policy container.RestartPolicyMode) bool {
	if c.Config == nil || c.HostConfig == nil || c.State == nil {
		return false
	}
	has, removing := c.HostConfig.RestartPolicy.Name, c.State.Status == container.StateRemoving || c.State.Dead
	_, ours := c.Config.Labels[restartLabel]
	return ours && has != policy && (has == policyUp || has == policyDown) && !c.State.Running && !removing
}

// disableRestart prevents Docker from restarting a stopped container. It runs after the stop, so
// that an interruption never leaves a running container without policyUp.
func (p *Provider) disableRestart(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), policyTimeout)
	defer cancel()
	err := p.setPolicy(ctx, id, policyDown)
	if err == nil || errors.Is(err, provider.ErrNotFound) {
		return nil // a removed container cannot restart
	}
	return fmt.Errorf("the node is stopped, but will restart with Docker unless you stop it again: %w", err)
}
