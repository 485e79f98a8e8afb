package scenario

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestNamed(t *testing.T) {
	files, err := fs.Glob(configs.Scenarios(), "*.yaml")
	if err != nil || len(files) < 5 {
		t.Fatalf("found %d files, %v", len(files), err)
	}
	all, err := Named()
	if err != nil || len(all) != len(files) {
		t.Fatalf("%d of %d, %v", len(all), len(files), err)
	}
	for i, s := range all {
		if s.Name+".yaml" != files[i] {
			t.Errorf("%s calls itself %s", files[i], s.Name)
		}
		if s.Summary() == "" || len(s.Summary()) > 100 {
			t.Errorf("%s: summary %q", s.Name, s.Summary())
		}
		if again, err := Load(s.Name, nil); err != nil || again.Name != s.Name {
			t.Errorf("%s by name: %v", s.Name, err)
		}
	}
}

func TestLoadMissingFile(t *testing.T) {
	_, err := Load("lose-leadr", nil)
	if err == nil || !strings.Contains(err.Error(), `did you mean "lose-leader"?`) {
		t.Errorf("got %v", err)
	}
	if _, err = Load("./lose-leader", nil); err == nil || strings.Contains(err.Error(), "mean") {
		t.Errorf("got %v", err)
	}
	s, err := Load("-", strings.NewReader("name: mine\nsteps: [{wait: {for: 1s}}]"))
	if err != nil || s.Name != "mine" {
		t.Errorf("got %+v, %v", s, err)
	}
}

// TestBad checks that all problems in a file are reported together, with their positions.
func TestBad(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		want       []string
	}{
		{"empty", "", []string{"f: the file is empty (start the file with name: and steps:)"}},
		{"two documents", "name: a\n---\nname: b\n", []string{"f:3:1: the file contains 2 YAML documents (put each scenario in its own file)"}},
		{"no steps", "name: A b\n", []string{
			"f:1:1: steps: at least one step is required",
			"f:1:1: name: must be set to a valid name (use lower-case letters, digits and hyphens)",
		}},
		{"unknown field", "name: a\nstep: []\nsteps: [{wait: {for: 1s}}]", []string{`step: unknown field`}},
		{"nothing and too much", "name: a\nsteps:\n- name: x\n- clear: true\n  wait: {for: 1s, until: {undone: true}}\n", []string{
			"f:3:3: steps[0]: a step must set exactly one of fault, clear, wait, check and parallel, got 0",
			"f:4:3: steps[1]: a step must set exactly one of fault, clear, wait, check and parallel, got 2",
			`f:5:3: steps[1].wait: must set exactly one of "for" and "until"`,
		}},
		{"faults", `name: a
steps:
- fault: {kind: kil, nodes: [leader]}
- fault: {kind: kill, nodes: [], for: 2h}
- fault: {kind: latency, nodes: [Leader, worker/0, $x], params: {dely: 5, delay: fast}}
- fault: {kind: kill, nodes: [all], from: [all]}
- fault: {kind: loss, nodes: [all], params: {from: a}}
`, []string{
			`f:3:11: steps[0].fault.kind: unknown fault kind "kil"`,
			"f:4:23: steps[1].fault.nodes: at least one node is required",
			"f:4:3: steps[1].fault: invalid duration for fault kill: must be from 1s to 1h0m0s, got 2h0m0s",
			`steps[2].fault.nodes[0]: invalid node selector "Leader"`,
			`steps[2].fault.nodes[1]: invalid node selector "worker/0"`,
			`steps[2].fault.nodes[2]: no earlier fault sets "as: x"`,
			`steps[2].fault: fault latency has no parameter "dely"; did you mean "delay"?`,
			`steps[2].fault: delay "fast": must be a duration of at most 10s, such as "100ms"`,
			"steps[3].fault.from: not supported by fault kill",
			"steps[4].fault.params[from]: not allowed in params",
		}},
		{"faults of pods", `name: a
steps:
- fault: {kind: partition, nodes: [all], pods: {namespace: ns}}
- fault: {kind: loss, pods: {selector: a=b}, from: [leader]}
- fault: {kind: latency, pods: {namespace: ns, name: a, selector: a=b}}
`, []string{
			"steps[0].fault: the targets must be either nodes or pods",
			`steps[1].fault: from "leader": must be "apiserver"`,
			`steps[1].fault: pods "/a=b": must start with a namespace`,
			"steps[2].fault: select pods by name or by selector, not both",
		}},
		{"conditions", `name: a
steps:
- check: {within: soon}
- check: {that: {ready: [all], undone: true}}
- wait: {until: {pods: {selector: a=b}}, timeout: -1s}
- check: {that: {command: {args: []}}}
- parallel: [{check: {that: {ready: []}}}]
- parallel: []
`, []string{
			"f:3:3: steps[0].check.that: is required",
			`steps[0].check.within: must be a duration such as "20s" or "2m"`,
			"steps[1].check.that: a condition must set exactly one of",
			"steps[2].wait.until.pods.namespace: is required",
			"steps[2].wait.timeout: must be a duration",
			"steps[3].check.that.command.args: must be a command",
			"steps[4].parallel[0].check.that.ready: at least one node is required",
			"steps[5].parallel: at least one step is required",
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := Parse("f", []byte(tc.text))
			var invalid *clusterconfig.Invalid
			if !errors.As(err, &invalid) || len(invalid.Problems) != len(tc.want) {
				t.Fatalf("want %d problems, got %v", len(tc.want), err)
			}
			for _, want := range tc.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("no %q in:\n%v", want, err)
				}
			}
		})
	}
}

func TestTitles(t *testing.T) {
	s, err := Parse("f", []byte(`name: a
steps:
- fault: {kind: kill, nodes: [leader, worker/any], for: 5s}
- clear: true
- wait: {for: 3s}
- wait: {until: {pods: {namespace: default, selector: app=x}}}
- check: {that: {refuses: [control-plane/1]}, within: 1s, during: 2s}
- check: {that: {command: {args: ["true", x]}}}
- {name: mine, parallel: [{clear: true}, {check: {that: {undone: true}}}]}
`))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for i := range s.Steps {
		got = append(got, s.Steps[i].title())
	}
	want := []string{
		"kill leader, worker/any for 5s", "undo all faults", "wait for 3s",
		"wait until pods in default app=x are Ready",
		"check that writes fail through control-plane/1 within 1s for 2s",
		"check that true exits with status 0", "mine",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// FuzzParse checks that Parse returns either a usable scenario or errors with valid positions.
func FuzzParse(f *testing.F) {
	files, err := fs.Glob(configs.Scenarios(), "*.yaml")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		data, err := fs.ReadFile(configs.Scenarios(), file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	more, _ := filepath.Glob("testdata/fuzz/*.yaml")
	for _, file := range more {
		f.Add([]byte(file))
	}
	f.Add([]byte("name: a\nsteps: [{parallel: [{parallel: [{parallel: [{clear: true}]}]}]}]"))
	f.Add([]byte("name: a\nsteps:\n- &a {wait: {for: 1s}}\n- *a\n- fault: {kind: loss, nodes: [$a], params: {percent: NaN}}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := Parse("f", data)
		if err == nil {
			if s.Name == "" || len(s.Steps) == 0 {
				t.Errorf("accepted %+v", s)
			}
			for _, r := range Plan(s.Steps) {
				if r.Name == "" || r.State != Skipped {
					t.Errorf("bad report %+v", r)
				}
			}
			return
		}
		var invalid *clusterconfig.Invalid
		if !errors.As(err, &invalid) || len(invalid.Problems) == 0 {
			t.Fatalf("the error is not an *Invalid with problems: %#v", err)
		}
		lines := bytes.Count(data, []byte("\n")) + bytes.Count(data, []byte("\r")) + len(data)/2 + 2
		for _, p := range invalid.Problems {
			if p.Message == "" || p.File != "f" || p.Line < 0 || p.Line > lines {
				t.Errorf("bad problem %+v", p)
			}
		}
	})
}
