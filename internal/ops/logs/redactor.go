package logs

import (
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
)

const secretsTimeout = 30 * time.Second

// Secrets returns the index for everything that kluster quotes from a cluster. It knows the values that
// Secrets have had since the last reset. It works after ctx has timed out, to explain the timeout.
func Secrets(ctx context.Context, env *cluster.Env, name string) *secretindex.Index {
	if !errors.Is(ctx.Err(), context.Canceled) {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, secretsTimeout)
	defer cancel()

	o := logdump.Options{Cluster: name}
	if err := addCluster(ctx, env, &o); err != nil {
		return secretindex.New()
	}
	return logdump.ReadSecrets(ctx, o)
}

// HideSecrets hides a cluster's secrets in the message and the output of an error. It returns nil for nil.
func HideSecrets(ctx context.Context, env *cluster.Env, name string, err error) error {
	if err == nil {
		return nil
	}
	secrets := Secrets(ctx, env, name)
	return failure.With(err, failure.Filter(secrets.Redactor().Hide, secrets.Quote))
}
