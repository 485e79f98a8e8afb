package build

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// fetch downloads the release binaries and container images in parallel, and calls reached() after
// each success. It returns a *missingError if any are unavailable.
func (d *fetcher) fetch(ctx context.Context, p *parts, reached func()) (err error) {
	end := d.transfers.hold()
	defer func() { end(err) }()
	var mu sync.Mutex
	failed := map[string]error{}
	g, ctx := errgroup.WithContext(ctx)
	get := func(ref string, do func() error) {
		g.Go(func() error {
			err := do()
			if err == nil {
				reached()
			}
			if !errors.Is(err, download.ErrUnavailable) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			failed[ref] = err
			return nil
		})
	}
	for i := range d.r.Programs {
		if prog := &d.r.Programs[i]; prog.Kind == nodeimage.KindRelease {
			get(prog.URL, func() error {
				dir, err := d.published(ctx, prog)
				setPart(p, p.outputs, binaryKey(prog), dir)
				return err
			})
		}
	}
	for _, spec := range d.r.Images {
		pull := func() error {
			img, err := d.pull(ctx, spec)
			setPart(p, p.pulled, spec.Ref, img)
			return err
		}
		switch {
		case spec.PullOnly:
			g.Go(func() error { return explainDownloadOnly(pull()) })
		case spec.Upstream != "":
			get(spec.Upstream, pull)
		}
	}
	if err := g.Wait(); err != nil || len(failed) == 0 {
		return err
	}
	return missingOf(d.r.Downloads(), failed)
}

func missingOf(all []string, failed map[string]error) *missingError {
	e := &missingError{offline: true, all: true}
	for _, ref := range all {
		err := failed[ref]
		if err == nil {
			e.all = false
			continue
		}
		e.refs = append(e.refs, ref)
		if e.cause == nil {
			e.cause = err
		}
		if !errors.Is(err, download.ErrOffline) {
			e.offline = false
		}
	}
	return e
}
