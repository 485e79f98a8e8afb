package docker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/kluster-project/kluster/provider"
)

// restartLabel marks containers whose restart policy kluster updates on every start and stop.
// Containers created by older kluster versions lack the label and keep their policy.
const restartLabel = "io.kluster.docker.restart"

// Restart policies for containers with restartLabel.
//
// Running nodes use "always". After a daemon crash, the new daemon stops the surviving containers
// as if the user had stopped them, and no other policy restarts them. Stopped nodes cannot use
// "always", because Docker would restart them too. They use "unless-stopped" rather than "no", so
// that a node started with "docker start" still recovers from a crash.
const (
	policyUp   = container.RestartPolicyAlways
	policyDown = container.RestartPolicyUnlessStopped
)

// policyTimeout is the timeout for updating a stopped container's policy. The update runs even if
// the caller's context is cancelled.
const policyTimeout = 10 * time.Second

// setPolicy sets the restart policy of a stopped container. It skips running containers, because an
// update would also rewrite their cgroup limits.
func (p *Provider) setPolicy(ctx context.Context, c container.InspectResponse, policy container.RestartPolicyMode) error {
	if !needsPolicyUpdate(c, policy) {
		return nil
	}
	_, err := p.api.ContainerUpdate(ctx, c.ID, container.UpdateConfig{RestartPolicy: container.RestartPolicy{Name: policy}})
	return explain(err)
}

// needsPolicyUpdate reports whether a container's restart policy should be changed to policy.
// kluster sets only "always" and "unless-stopped", so any other policy is the user's and is kept.
func needsPolicyUpdate(c container.InspectResponse, policy container.RestartPolicyMode) bool {
	if c.Config == nil || c.HostConfig == nil || c.State == nil {
		return false
	}
	has, removing := c.HostConfig.RestartPolicy.Name, c.State.Status == container.StateRemoving || c.State.Dead
	_, ours := c.Config.Labels[restartLabel]
	return ours && has != policy && (has == policyUp || has == policyDown) && !c.State.Running && !removing
}

// disableRestart prevents Docker from restarting a stopped container. Call it after stopping the
// container, so that an interrupt cannot leave a running container without the "always" policy.
func (p *Provider) disableRestart(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), policyTimeout)
	defer cancel()
	c, err := p.api.ContainerInspect(ctx, id)
	if err = explain(err); err == nil {
		err = p.setPolicy(ctx, c, policyDown)
	}
	if err == nil || errors.Is(err, provider.ErrNotFound) {
		return nil // a removed container cannot restart
	}
	return fmt.Errorf("the node stopped, but its restart policy could not be updated: %w; retry, or the node will start when Docker restarts", err)
}
