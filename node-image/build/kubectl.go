package build

import (
	"context"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Kubectl returns the path of a cached kubectl for spec's version, operating system and
// architecture. It returns the same errors as Resolve and Build.
func Kubectl(ctx context.Context, spec nodeimage.Spec, opts Options) (string, error) {
	return withFallback(spec, opts, func(spec nodeimage.Spec, opts Options) (string, error) {
		x, err := nodeimage.Begin(ctx, spec, opts.env)
		if err != nil {
			return "", err
		}
		kubectl := *x.C.Component("kubectl")
		kubectl.Own = "" // build it without the kubelet, which is Linux-only
		x.Components = []nodeimage.Component{kubectl}
		files, err := buildSelected(ctx, x, opts)
		if err != nil {
			return "", err
		}
		return files[0].from, nil
	})
}

// buildSelected builds or downloads the binaries listed in x.Components.
func buildSelected(ctx context.Context, x *nodeimage.Resolver, opts Options) ([]suiteFile, error) {
	x.Compiled = x.Components
	if err := x.Pin(); err != nil {
		return nil, err
	}
	b, err := newBuilder(ctx, x.R, opts)
	if err != nil {
		return nil, err
	}
	return b.components(ctx)
}
