package docker

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/kluster-project/kluster/provider"
)

// StartNode implements provider.Provider.
func (p *Provider) StartNode(ctx context.Context, id string) error {
	return p.nodeError(ctx, id, "starting", p.start(ctx, id))
}

func (p *Provider) start(ctx context.Context, id string) error {
	c, err := p.api.ContainerInspect(ctx, id)
	if err != nil {
		return explain(err)
	}
	if err := p.joinNetwork(ctx, c); err != nil {
		return err
	}
	if err := p.setPolicy(ctx, c, policyUp); err != nil {
		return err
	}
	return explain(p.api.ContainerStart(ctx, id, container.StartOptions{}))
}

// StopNode implements provider.Stopper. It rounds grace up to whole seconds, as Docker requires.
func (p *Provider) StopNode(ctx context.Context, id string, grace time.Duration) error {
	seconds := max(0, int(math.Ceil(grace.Seconds())))
	err := explain(p.api.ContainerStop(ctx, id, container.StopOptions{Timeout: &seconds}))
	if err == nil {
		err = p.disableRestart(ctx, id)
	}
	return p.nodeError(ctx, id, "stopping", err)
}

// KillNode implements provider.Stopper.
func (p *Provider) KillNode(ctx context.Context, id, signal string) error {
	err := p.api.ContainerKill(ctx, id, signal)
	return p.nodeError(ctx, id, "sending "+signal+" to", p.explainState(ctx, id, err))
}

// Logs implements provider.Provider.
func (p *Provider) Logs(ctx context.Context, id string, opt provider.LogOptions, w io.Writer) error {
	return p.nodeError(ctx, id, "reading logs of", p.logs(ctx, id, opt, w))
}

func (p *Provider) logs(ctx context.Context, id string, opt provider.LogOptions, w io.Writer) error {
	c, err := p.api.ContainerInspect(ctx, id)
	if err != nil {
		return explain(err)
	}
	stream, err := p.api.ContainerLogs(ctx, id, logsOptions(opt))
	if err != nil {
		return explain(err)
	}
	defer stream.Close()
	if c.Config != nil && c.Config.Tty {
		_, err = io.Copy(w, stream)
	} else {
		_, err = stdcopy.StdCopy(w, w, stream)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func logsOptions(opt provider.LogOptions) container.LogsOptions {
	o := container.LogsOptions{ShowStdout: true, ShowStderr: true, Follow: opt.Follow}
	if !opt.Since.IsZero() {
		o.Since = fmt.Sprintf("%d.%09d", opt.Since.Unix(), opt.Since.Nanosecond())
	}
	return o
}
