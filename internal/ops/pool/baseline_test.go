package pool

import (
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestAnotherBuildGetsItsOwnClusterInANamedPool(t *testing.T) {
	for name, c := range map[string]struct {
		options Options
		want    []string
	}{
		"with room": {options: ci, want: []string{"create " + shared2, "reset " + shared1}},
		"full": {
			options: Options{Pool: "ci", Size: 1},
			want:    []string{"delete " + shared1, "create " + shared1, "delete " + shared1, "create " + shared1},
		},
		"with reuse": {
			options: Options{Pool: "ci", Reuse: true},
			want:    []string{"load op into " + shared1, "load op into " + shared1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				for _, w.image = range []string{"main", "branch", "main"} {
					w.must(w.lease(c.options).Release(t.Context()))
				}
				w.wantCalls(append([]string{"create " + shared1}, c.want...)...)
			})
		})
	}
}

func TestReuseDoesNotMakeAClusterAnotherBuildsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.must(w.lease(ci).Release(t.Context()))
		w.image = "branch"
		w.must(w.lease(Options{Pool: "ci", Reuse: true}).Release(t.Context()))
		w.lease(ci)
		w.wantCalls("create "+shared1, "load op into "+shared1, "create "+shared2)
	})
}

func TestOneJobCannotShrinkANamedPool(t *testing.T) {
	withPort := clustertest.Config(t, "ignored", 1)
	withPort.Networking.APIServerPort = 16443
	for name, options := range map[string]Options{
		"a smaller size": {Pool: "ci", Size: 1},
		"a fixed port":   {Pool: "ci", Config: withPort},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.fill(Options{Pool: "ci", Size: 3})
				w.must(w.client("job").lease(options).Release(t.Context()))
				if got := w.fill(ci); len(got) != 3 {
					t.Errorf("got the clusters %q, want 3", got)
				}
			})
		})
	}
}

func TestALostLeaseSaysWhy(t *testing.T) {
	for want, lose := range map[string]func(b world){
		"it expired at": func(b world) { b.pass(clusterlock.LeaseTime) },
		"me@b.* ended it with --force": func(b world) {
			_, err := b.Release(b.t.Context(), ReleaseOptions{Names: []string{shared1}, Force: true})
			b.must(err)
		},
	} {
		t.Run(want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newWorld(t)
				b := a.client("b")
				a.leaseFor(ci, a.process(7))
				lose(b)
				b.lease(ci)
				_, err := a.Release(t.Context(), ReleaseOptions{Holder: a.process(7)})
				if !regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
					t.Errorf("got %v, want %q", err, want)
				}
			})
		})
	}
}
