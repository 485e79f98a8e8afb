package bundle

import (
	"context"
	"io"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/store/bundlefmt"
)

// Push uploads a bundle's contents to a registry repository, where kluster create and the e2e
// runner can find them. It verifies the whole bundle before uploading anything.
func Push(ctx context.Context, env *cluster.Env, r io.ReaderAt, size int64, repository string) (*Info, error) {
	began := time.Now()
	b, err := bundlefmt.Open(r, size)
	if err != nil {
		return nil, err
	}
	registry, err := nodeimages.RegistryAt(ctx, env, repository)
	if err != nil {
		return nil, &cluster.InputError{Err: err}
	}
	step := env.Reporter.Step("Verifying the bundle", 0)
	err = b.Verify(ctx, step.Progress)
	step.End(err)
	if err != nil {
		return nil, err
	}
	step = env.Reporter.Step("Pushing to "+registry.String(), 0)
	err = registry.Push(ctx, b, step.Progress)
	step.End(err)
	if err != nil {
		return nil, err
	}
	return &Info{Contents: b.Contents, Size: size, Seconds: time.Since(began).Seconds()}, nil
}
