package klustertest

import (
	"context"
	"errors"
	"strings"
	"testing"
)

var (
	noCrashes = reply{Stdout: `[]`}
	oneCrash  = reply{Stdout: `[{"kind": "oom", "pod": "p", "text": "container x/p/c was OOMKilled"}]`, Code: 3}
)

func TestCrashesAreIgnoredByDefault(t *testing.T) {
	f, ctx := newFake(t), context.Background()
	f.on("crashes", oneCrash)
	c, err := Acquire(ctx, Options{})
	must(t, err)
	must(t, c.Reset(ctx, ResetOptions{}))
	must(t, c.Release(ctx))
	if calls := f.calls(); strings.Contains(calls, "crashes") || strings.Contains(calls, "--failed") {
		t.Errorf("calls:\n%s", calls)
	}
}

func TestFailOnCrash(t *testing.T) {
	ctx := context.Background()
	for name, test := range map[string]struct {
		// before is the reply until the cluster is reset, and after the one from then on.
		before, after reply
		crashes       int
		failed        bool
	}{
		"no crash":               {noCrashes, noCrashes, 0, false},
		"a crash":                {noCrashes, oneCrash, 1, true},
		"a crash before a reset": {oneCrash, noCrashes, 1, true},
		"a crash seen twice":     {oneCrash, oneCrash, 1, true},
		"a check that fails":     {noCrashes, reply{Code: 1}, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t)
			c, err := Acquire(ctx, Options{FailOnCrash: true})
			must(t, err)
			f.on("crashes", test.before)
			must(t, c.Reset(ctx, ResetOptions{}))
			f.on("crashes", test.after)

			err = c.Release(ctx)
			found := &CrashError{}
			errors.As(err, &found)
			if calls := f.calls(); len(found.Crashes) != test.crashes || (err != nil) != test.failed || strings.HasSuffix(calls, "--failed") != test.failed {
				t.Errorf("error = %v, calls:\n%s", err, calls)
			}
			must(t, c.Release(ctx))
			if calls := f.calls(); strings.Contains(calls, "crashes") {
				t.Errorf("a second release checked a cluster that another test may hold:\n%s", calls)
			}
		})
	}
}
