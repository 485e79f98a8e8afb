package plan

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/configs"
)

// problemsIn returns all validation errors of a table.
func problemsIn(text string) error {
	table, err := parse([]byte(text))
	if err != nil {
		return err
	}
	return table.validate()
}

func TestEmbeddedTableIsValid(t *testing.T) {
	if err := problemsIn(string(configs.Suites)); err != nil {
		t.Error(err)
	}
}

func TestValidateReportsAllProblems(t *testing.T) {
	err := problemsIn(`
suites:
- {name: a, description: x, program: stock, labels: "a &&"}
- {name: a, description: x, program: package}
- {name: b, program: other, nodes: -1}
- {name: c, description: x, program: stock, packages: [y]}
sig: {name: "{sig}", description: x, program: stock, labels: "{sig}"}
`)
	for _, want := range []string{
		`"a" is listed twice`, `"a": label filter "a &&"`, `"a": program "package" without packages`,
		`"b": it lacks a name or description`, `"b": unknown program "other"`, `"b": nodes and estimate cannot be negative`,
		`"c": packages are for program "package"`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("no %s in: %v", want, err)
		}
	}
	if err := problemsIn("suites:\n- {nome: a}\n"); err == nil || !strings.Contains(err.Error(), "nome") {
		t.Errorf("a field that there is not: %v", err)
	}
}

func (t *Table) validate() error {
	var errs []error
	seen := map[string]bool{}
	for _, name := range t.Names() {
		if seen[name] {
			errs = append(errs, fmt.Errorf("%q is listed twice", name))
		}
		seen[name] = true
	}
	for _, s := range append(slices.Clone(t.Suites), t.SIG) {
		errs = append(errs, s.validate())
	}
	return errors.Join(errs...)
}

func (s Suite) validate() error {
	var errs []error
	wrong := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%q: "+format, append([]any{s.Name}, args...)...))
	}
	if s.Name == "" || s.Description == "" {
		wrong("it lacks a name or description")
	}
	switch s.Program {
	case Stock, Node, CRI:
		if len(s.Packages) > 0 {
			wrong("packages are for program %q", Package)
		}
	case Package:
		if len(s.Packages) == 0 {
			wrong("program %q without packages", Package)
		}
	default:
		wrong("unknown program %q", s.Program)
	}
	if _, err := types.ParseLabelFilter(s.forSIG("sig-x").Labels); err != nil {
		wrong("label filter %q: %s", s.Labels, firstLine(err))
	}
	for _, l := range s.LeftOut {
		if _, err := regexp.Compile(l.Match); err != nil || l.Match == "" || l.Reason == "" {
			wrong("leftOut: needs a regular expression and a reason: %q, %q", l.Match, l.Reason)
		}
	}
	if s.Nodes < 0 || s.Estimate < 0 {
		wrong("nodes and estimate cannot be negative")
	}
	return errors.Join(errs...)
}
