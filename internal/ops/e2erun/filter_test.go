//go:build integration

package e2erun

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

const flagSpecs = "./testdata/flags"

type noteList struct {
	status.Reporter
	notes []string
}

func (n *noteList) Note(format string, args ...any) {
	n.notes = append(n.notes, fmt.Sprintf(format, args...))
}

func TestArgumentsAndPastedNames(t *testing.T) {
	r, _ := newRunner(t)
	reporter := &noteList{Reporter: r.Reporter}
	r.Reporter = reporter
	opt := Options{
		Suite: flagSpecs, Dir: t.TempDir(), Target: toCreate("c"), Args: []string{"--color", "blue"},
		Filter: report.Filter{Skip: []string{"[sig-node] fails", "typo"}},
	}
	got, err := r.Run(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	if s := got.Summarize(); s.Passed != 1 || s.Failed != 0 {
		t.Errorf("got %+v, want only one passed spec", s)
	}
	warnings := xslices.Filter(reporter.notes, func(note string) bool { return strings.Contains(note, "--skip") })
	if len(warnings) != 1 || !strings.Contains(warnings[0], "typo") {
		t.Errorf("got the warnings %q, want one about the typo", warnings)
	}

	opt.Resume, opt.Args, opt.Target = true, []string{"--color", "red"}, toCreate("c")
	_, err = r.Run(t.Context(), opt)
	if want := `was started with test arguments "--color", "blue"`; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("resuming with other arguments: got %v, want %s", err, want)
	}
}

func TestUnknownArgumentCreatesNoCluster(t *testing.T) {
	r, clusters := newRunner(t)
	opt := Options{Suite: flagSpecs, Dir: t.TempDir(), Target: toCreate("c"), Args: []string{"--shade=blue"}}
	_, err := r.Run(t.Context(), opt)
	if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "-shade") || len(clusters.created) > 0 {
		t.Errorf("got %v and the clusters %v, want a usage error that names the flag", err, clusters.created)
	}
}
