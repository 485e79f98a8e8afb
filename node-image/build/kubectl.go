package build

import (
	"context"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Kubectl returns a cached file with kubectl for the version, operating system and
// architecture of spec. It returns the errors of Resolve and Build.
func Kubectl(ctx context.Context, spec nodeimage.Spec, opts Options) (string, error) {
	return withFallback(spec, opts, func(spec nodeimage.Spec, opts Options) (string, error) {
		x, err := nodeimage.Begin(ctx, spec, opts.env)
		if err != nil {
			return "", err
		}
		kubectl := *x.C.Component("kubectl")
		kubectl.Own = "" // on its own: the kubelet, with which nodes share it, is for Linux only
		x.Components = []nodeimage.Component{kubectl}
		f, err := onlyPart(ctx, x, opts)
		return f.from, err
	})
}

// onlyPart returns the one component that x has picked.
func onlyPart(ctx context.Context, x *nodeimage.Resolver, opts Options) (suiteFile, error) {
	x.Compiled = x.Components
	if err := x.Pin(); err != nil {
		return suiteFile{}, err
	}
	b, err := newBuilder(ctx, x.R, opts)
	if err != nil {
		return suiteFile{}, err
	}
	files, err := (&suiteBuild{builder: b}).programs(ctx)
	if err != nil {
		return suiteFile{}, err
	}
	return files[0], nil
}
