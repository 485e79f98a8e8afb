package provider

import "context"

type pullProgressKey struct{}

// WithPullProgress returns a context with which Abilities.Pull reports the downloaded bytes. The total
// grows as the container engine starts on more layers.
func WithPullProgress(ctx context.Context, progress func(done, total int64)) context.Context {
	return context.WithValue(ctx, pullProgressKey{}, progress)
}

// ReportPull calls the function that was given to WithPullProgress, if any.
func ReportPull(ctx context.Context, done, total int64) {
	if progress, ok := ctx.Value(pullProgressKey{}).(func(done, total int64)); ok {
		progress(done, total)
	}
}
