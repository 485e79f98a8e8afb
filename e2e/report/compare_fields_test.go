package report

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestDependsOn uses specs whose results depend on the runtime, on the network, or on both.
func TestDependsOn(t *testing.T) {
	var reports []Named
	passes := map[string]func(runtime, cni string) bool{
		"by runtime": func(runtime, _ string) bool { return runtime == "a" },
		"by network": func(_, cni string) bool { return cni == "x" },
		"by both":    func(runtime, cni string) bool { return runtime == "a" && cni == "x" },
	}
	for _, runtime := range []string{"a", "b"} {
		for _, cni := range []string{"x", "y"} {
			r := &Report{}
			for name, pass := range passes {
				state := Failed
				if pass(runtime, cni) {
					state = Passed
				}
				r.Specs = append(r.Specs, Spec{Name: name, State: state})
			}
			reports = append(reports, Named{Name: runtime + cni, Report: r, Fields: map[string]string{"runtime": runtime, "cni": cni, "hardened": "true"}})
		}
	}
	c, err := Compare(reports...)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][]string{}
	for _, s := range c.Specs {
		got[s.Name] = s.DependsOn
	}
	want := map[string][]string{"by runtime": {"runtime"}, "by network": {"cni"}, "by both": {"cni", "runtime"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestFlakeDependsOnNoField uses identical clusters, of which only one fails.
func TestFlakeDependsOnNoField(t *testing.T) {
	var reports []Named
	for i, of := range []struct {
		name  string
		state State
	}{{"one", Passed}, {"two", Failed}, {"three", Passed}} {
		value := "x"
		if i == 2 {
			value = "y"
		}
		reports = append(reports, Named{Name: of.name, Report: &Report{Specs: []Spec{{Name: "s", State: of.state}}}, Fields: map[string]string{"cni": value}})
	}
	c, err := Compare(reports...)
	if err != nil || c.Specs[0].DependsOn != nil {
		t.Errorf("%+v, %v", c, err)
	}
}
