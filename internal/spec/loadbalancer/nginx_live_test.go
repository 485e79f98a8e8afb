package loadbalancer

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/host"
)

func TestNginxKeepsConcurrentChanges(t *testing.T) {
	b := startUnchecked(t, "nginx", 3, 0, 1)
	for round := range 6 {
		dead, added := (round+1)%3, (round+2)%3
		c := b.config
		c.Backends = b.backends(dead, added)
		config := b.write(t, c)

		var changes errgroup.Group
		changes.Go(func() error { return b.Live.Apply(b.ctx, config, false) })
		changes.Go(func() error { return b.Live.Leave(b.ctx, addresses(b.backends(dead))) })
		if err := changes.Wait(); err != nil {
			t.Fatal(err)
		}
		b.serve(t, added)
	}
}

func TestHealthUpdateKeepsTheBackends(t *testing.T) { eachKind(t, testHealthUpdateKeepsTheBackends) }

func testHealthUpdateKeepsTheBackends(t *testing.T, kind string) {
	t.Helper()
	b := startUnchecked(t, kind, 2, 0)
	b.serve(t, 0)
	c := b.config
	c.Backends = b.backends(1)
	b.write(t, c)
	if err := b.Live.Leave(b.ctx, nil); err != nil {
		t.Fatal(err)
	}
	b.serve(t, 0)
}

func TestNginxChangeWaitsForAnotherUntilCanceled(t *testing.T) {
	b := startUnchecked(t, "nginx", 2, 0)
	other, err := host.OpenDir(filepath.Dir(b.File))
	if err != nil {
		t.Fatal(err)
	}
	defer host.CloseDir(other)
	if err := (host.Lock{}).Take(other); err != nil {
		t.Fatal(err)
	}
	c := b.config
	c.Backends = b.backends(1)
	ctx, cancel := context.WithTimeout(b.ctx, 2*retry)
	defer cancel()
	if err := b.Live.Apply(ctx, b.write(t, c), false); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want %v", err, context.DeadlineExceeded)
	}
	b.serve(t, 0)
}

func TestWhichWorkersAccept(t *testing.T) {
	for title, want := range map[string]bool{
		"nginx: worker process\x00\x00":                true,
		"nginx: master process nginx -e stderr\x00":    true,
		"nginx: worker process is shutting down  \x00": false,
		"": false,
	} {
		if got := accepts(title); got != want {
			t.Errorf("accepts(%q) = %t, want %t", title, got, want)
		}
	}
}
