package e2erun

import (
	"context"
	"io"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/base/status"
)

// builtFrom is a Clusters whose node images come from a checkout, or from a release if it is empty.
type builtFrom struct {
	Clusters
	checkout string
}

func (b builtFrom) Checkout(context.Context, string) (string, error) { return b.checkout, nil }

func TestAClusterOfACheckoutSaysWhoseSpecsRun(t *testing.T) {
	for name, test := range map[string]struct {
		checkout string
		binary   TestBinary
		notes    int
	}{
		"a release's specs":       {checkout: "checkout abc", notes: 1},
		"another release's specs": {checkout: "checkout abc", binary: TestBinary{Version: "v1.36.3"}, notes: 1},
		"the checkout's specs":    {checkout: "checkout abc", binary: TestBinary{Checkout: "/src"}},
		"a release's cluster":     {},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&Runner{Clusters: builtFrom{checkout: test.checkout}, Reporter: status.Discard}).newRun(Options{TestBinary: test.binary})
			r.suite.Program = plan.Stock
			r.clusters = []*target{{exec: func(context.Context, string, []string, io.Writer) error { return nil }}}

			err := r.noteCheckout(t.Context(), status.Discard)

			if err != nil || len(r.notes) != test.notes {
				t.Errorf("got the notes %q and the error %v, want %d notes", r.notes, err, test.notes)
			}
		})
	}
}
