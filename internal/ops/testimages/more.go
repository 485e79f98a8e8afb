package testimages

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// Set is a list of test images, and the Kubernetes version whose specs use them.
type Set struct {
	Kubernetes string
	Images     []nodeimage.ConformanceImage
}

// Load loads test images into a cluster, which may have another version, and describes them.
func Load(ctx context.Context, env *cluster.Env, name string, set Set) ([]Placed, error) {
	c, err := inspect(ctx, env, name)
	if err != nil {
		return nil, err
	}
	c.wanted = set.Images
	c.facts.Kubernetes = set.Kubernetes
	if err := c.load(ctx, env, "Loading more test images"); err != nil {
		return nil, err
	}

	if c.held, err = ImagesOnNodes(ctx, c.nodes); err != nil {
		return nil, err
	}
	return c.placed(ctx, env)
}

// pullTimeout limits a trial pull. One that takes longer is slow, but has not failed.
const pullTimeout = 2 * time.Minute

// pullAttempts lets a trial pull survive a registry's passing error.
const pullAttempts = 3

// TryPull pulls an image on a node that lacks it. It returns the runtime's reason if that fails.
func TryPull(ctx context.Context, env *cluster.Env, name, ref string) (reason string, err error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return "", err
	}
	held, err := ImagesOnNodes(ctx, c.Machines)
	if err != nil {
		return "", err
	}
	lacking := NodesMissingImages(c.Machines, MissingImages([]string{ref}, held))
	if len(lacking) == 0 {
		return "", nil
	}
	node := lacking[len(lacking)-1] // workers come last
	runtime, err := node.Runtime(ctx)
	if err != nil {
		return "", err
	}

	pulling, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	var broken error
	err = wait.Backoff{Tries: pullAttempts}.Retry(pulling, func() error {
		var stderr strings.Builder
		command := provider.Command{Args: append(slices.Clone(runtime.CrictlCommand), "pull", ref), Stderr: &stderr}
		err := node.Exec(pulling, command)
		if err == nil || pulling.Err() != nil { // an attempt that ran out of time keeps the earlier reason
			return err
		}
		if stderr.Len() == 0 {
			broken = fmt.Errorf("pulling %s on node %s: %w", ref, node.Name, err)
			return wait.Permanent(broken)
		}
		reason = strings.TrimSpace(stderr.String())
		return err
	})
	if err == nil || broken != nil {
		return "", broken
	}
	return reason, context.Cause(ctx)
}
