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

// pullBackoff lists the delays between attempts. Engines report a registry's outage in many ways,
// even as a refused login, so only a missing image is not tried again.
var pullBackoff = []time.Duration{time.Second, 2 * time.Second, 4 * time.Second}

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
	for attempt := 0; ; attempt++ {
		err := engine.Pull(ctx, ref)
		if err == nil {
			return nil
		}
		hint := failure.Hint("check the image's name; for a private image, log in to its registry with your container engine")
		if errors.Is(err, provider.ErrNotFound) {
			return failure.With(err, hint, failure.Exit(failure.CodeUsage))
		}
		if attempt == len(pullBackoff) {
			return failure.With(err, hint)
		}
		step.Detail("retrying: " + err.Error())
		if !wait.For(ctx, pullBackoff[attempt]) {
			return context.Cause(ctx)
		}
	}
}
