package e2erun

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/testimages"
)

func criSuite(t *testing.T) plan.Suite {
	t.Helper()
	suite, err := plan.Load().Find("cri")
	if err != nil {
		t.Fatal(err)
	}
	return suite
}

// criSpecs maps critest spec names to a word from the reason why the spec is excluded, or to "" if
// the spec runs.
var criSpecs = map[string]string{
	"[k8s.io] AppArmor runtime should support apparmor field should fail with an unloaded apparmor_profile":                           "AppArmor",
	"[k8s.io] Container runtime should support basic operations on container runtime should support creating container [Conformance]": "",
	"[k8s.io] Image Manager public image with digest should be pulled and removed [Conformance]":                                      "",
	"[k8s.io] Image Manager public image without tag should be pulled and removed [Conformance]":                                      "",
	"[k8s.io] Security Context NamespaceOption runtime should support HostPID":                                                        "",
	"[k8s.io] Security Context NoNewPrivs should not allow privilege escalation when true":                                            "",
}

func TestExcludedCRISpecsAreReported(t *testing.T) {
	r := &run{suite: criSuite(t)}
	p := &binary{}
	for name := range criSpecs {
		p.plan.Specs = append(p.plan.Specs, runner.Spec{Name: name})
	}
	r.dropExcluded(p)
	for _, name := range p.plan.Names() {
		if criSpecs[name] != "" {
			t.Errorf("%s is run", name)
		}
	}
	if len(p.plan.Specs)+len(r.leftOut) != len(criSpecs) {
		t.Errorf("some are lost: %v, %v", p.plan.Specs, r.leftOut)
	}
	for _, s := range r.leftOut {
		if want := criSpecs[s.Name]; want == "" || !strings.Contains(s.LeftOut, want) || s.State != report.Skipped {
			t.Errorf("%+v, want %q", s, want)
		}
	}
	rep := &report.Report{Specs: append(r.leftOut, report.Spec{Name: "x", State: report.Passed})}
	if s := rep.Summarize(); s.Verdict != report.VerdictOK || s.Passed != 1 || s.Skipped != 0 || s.LeftOut != len(r.leftOut) {
		t.Errorf("%+v", s)
	}
}

// criClusters is a Clusters that reports the loaded cri-tools images.
type criClusters struct {
	Clusters
	err error
}

func (c criClusters) PrepareCRI(context.Context, string) ([]testimages.Placed, error) {
	return []testimages.Placed{{Ref: "r.example/a:1", ID: "sha256:1", StandIn: "another one"}}, c.err
}

func TestImagesOfCRIAreInTheReport(t *testing.T) {
	for _, fail := range []error{nil, errors.New("broken")} {
		r := (&Runner{Clusters: criClusters{err: fail}, Reporter: status.Discard}).newRun(Options{})
		own := func(context.Context, string, []string, io.Writer) error { return nil }
		r.suite, r.clusters = criSuite(t), []*target{{name: "c", exec: own}}
		err := r.loadImages(t.Context(), status.Discard)
		if !errors.Is(err, fail) {
			t.Errorf("%v, want %v", err, fail)
		}
		want := []report.Part{{Name: "r.example/a:1", Digest: "sha256:1", StandIn: "another one"}}
		if diff := cmp.Diff(want, r.parts); fail == nil && diff != "" {
			t.Error(diff)
		}
	}
}
