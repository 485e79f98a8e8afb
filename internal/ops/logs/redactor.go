package logs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
)

const redactorTimeout = 30 * time.Second

// Redactor returns the redactor for everything that kluster quotes from a cluster. It knows the existing
// Secrets, and those deleted since the last reset. It works after ctx has timed out, to explain the timeout.
//
// The redactor is never nil. With an error, it hides secrets only by their format: quote no container logs then.
func Redactor(ctx context.Context, env *cluster.Env, name string) (*redact.Redactor, error) {
	if !errors.Is(ctx.Err(), context.Canceled) {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, redactorTimeout)
	defer cancel()
	o := logdump.Options{Cluster: name}
	if err := AddNodes(ctx, env, &o); err != nil {
		return &redact.Redactor{}, fmt.Errorf("reading Secrets: %w", err)
	}
	o.API, o.APIError = connectAPI(ctx, env, name)
	redactor, err := logdump.Redactor(ctx, o)
	if err != nil {
		return redactor, fmt.Errorf("reading Secrets: %w", err)
	}
	return redactor, nil
}

// HideSecrets hides a cluster's secrets in the message and the output of an error. It returns nil for nil.
func HideSecrets(ctx context.Context, env *cluster.Env, name string, err error) error {
	if err == nil {
		return nil
	}
	redactor, readErr := Redactor(ctx, env, name)
	if readErr != nil && !errors.Is(ctx.Err(), context.Canceled) {
		env.Reporter.Note("warning: the error may show values of Secrets: %v", readErr)
	}
	return failure.With(err, failure.Filter(redactor.Hide))
}
