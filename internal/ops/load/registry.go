package load

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// PullMissing has the container engine pull the images that it lacks.
func PullMissing(ctx context.Context, env *cluster.Env, refs []string) error {
	for _, ref := range refs {
		if _, err := imagestream.QualifiedName(ref); err != nil {
			return &cluster.InputError{Err: err}
		}
	}
	for _, ref := range refs {
		_, err := env.ImageStore().Image(ctx, ref)
		if errors.Is(err, provider.ErrNotFound) {
			err = nodeimages.Pull(ctx, env, ref, env.Reporter)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
