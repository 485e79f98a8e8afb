package nodeimages

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// Engines report a registry's outage in many ways, even as a refused login, so only a missing image is
// not tried again.
var pullBackoff = wait.Backoff{Tries: 4, First: time.Second, Longest: 4 * time.Second}

// Pull has the container engine pull an image. The engine knows the user's proxies, mirrors and CAs,
// and keeps the image for the next cluster.
func Pull(ctx context.Context, env *cluster.Env, ref string, to status.Reporter) (err error) {
	step := to.Step("Pulling "+ref, 0)
	defer func() { step.End(err) }()
	opts, err := BuildOptions(ctx, env, step)
	if err != nil {
		return err
	}
	if opts.Offline {
		return cluster.PreconditionError(fmt.Errorf("cannot pull %s: offline mode is on", ref), "run again without --offline and KLUSTER_OFFLINE")
	}
	engine := env.Provider.Abilities()
	if engine.Pull == nil {
		engine = engine.Builder.Abilities() // it holds the images if nodes run as pods
	}
	ctx = provider.WithPullProgress(ctx, step.Progress)
	err = pullBackoff.Retry(ctx, func() error {
		err := engine.Pull(ctx, ref)
		if errors.Is(err, provider.ErrNotFound) {
			return wait.Permanent(failure.With(err, failure.Exit(failure.CodeUsage)))
		}
		if err != nil {
			step.Detail("retrying: " + err.Error())
		}
		return err
	})
	if err == nil || ctx.Err() != nil {
		return err
	}
	return failure.With(err, failure.Hint("check the image's name; for a private image, log in to its registry with your container engine"))
}
