package build

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/kluster-project/kluster/internal/base/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// sourceBuilder compiles what is not downloaded. All of it is in the files source*.go.
type sourceBuilder struct {
	*job
	// installedGo is the version of the go command, if the build compiles anything.
	installedGo string
}

// build compiles the recipe's binaries, if it has any, and adds them to p. It compiles the C and cgo
// binaries once builderRoot delivers the root file system with the C compiler.
func (s *sourceBuilder) build(ctx context.Context, p *parts, builderRoot <-chan root) error {
	s.announceGraphs()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		// Give compilation its own job slot. It is the slowest part of a build and should not queue
		// behind steps that wait for the network.
		own := *s.job
		own.jobs = semaphore.NewWeighted(1)
		onHost := &sourceBuilder{job: &own, installedGo: s.installedGo}
		return onHost.compileGraphs(ctx, p, nil)
	})
	if slices.ContainsFunc(s.r.Roots, func(r nodeimage.Root) bool { return r.Name == nodeimage.BuilderRoot }) {
		g.Go(func() error {
			select {
			case made := <-builderRoot:
				return s.inSandbox(ctx, p, made)
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}
	return g.Wait()
}

// compileGraphs compiles Go binaries. Given an image, it compiles the cgo binaries in a container.
// Given nil, it compiles the pure Go binaries on the host. Builds run one at a time, because each
// uses all CPUs and fills the Go build cache for the next.
func (s *sourceBuilder) compileGraphs(ctx context.Context, p *parts, builder v1.Image) error {
	for i := range s.r.Graphs {
		if graph := &s.r.Graphs[i]; graph.CGO == (builder != nil) && len(graph.Packages) > 0 {
			dir, err := s.forGraph(*graph).goBuild(ctx, graph, builder)
			if err != nil {
				return err
			}
			setPart(p, p.outputs, graph.Name, dir)
		}
	}
	return nil
}

// announceGraphs tells the user which Go builds are about to run.
func (s *sourceBuilder) announceGraphs() {
	var names []string
	var estimate time.Duration
	for _, g := range s.r.Graphs {
		if len(g.Packages) > 0 && !cache.IsMade(s.cache.Path(cache.OutputName("build-"+g.Name, s.forGraph(g).inputsOf(g)))) {
			names, estimate = append(names, g.Name), estimate+s.stepTimer.estimate("build-"+g.Name)
		}
	}
	s.announce(names, estimate)
}

// announce tells the user what is about to be compiled, why, and how long it should take.
func (s *sourceBuilder) announce(names []string, estimate time.Duration) {
	if len(names) == 0 {
		return
	}
	why := "a source build was requested"
	switch {
	case s.opts.missing != nil:
		why = s.opts.missing.Error()
	case len(s.r.Downloads()) > 0:
		why = "no prebuilt binary is available (only release builds of kluster embed the in-node binaries)"
	}
	minutes := max(1, int(math.Ceil(estimate.Minutes())))
	s.opts.Reporter.Note("compiling %s, which takes about %s the first time: %s", strings.Join(names, ", "), status.Count(minutes, "minute"), why)
}
