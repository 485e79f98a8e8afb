package e2erun

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

func TestEveryReportShowsAFailuresLineAndCause(t *testing.T) {
	const summary = `{"causes": [{"text": "container cart exited", "line": "DATABASE_URL is not set"}, {"text": "less likely"}]}`
	dir := t.TempDir()
	evidence := filepath.Join(dir, "evidence", "cart")
	if err := errors.Join(os.MkdirAll(evidence, 0o755), os.WriteFile(filepath.Join(evidence, "summary.json"), []byte(summary), 0o644)); err != nil {
		t.Fatal(err)
	}
	r := &report.Report{Specs: []report.Spec{failedSpec("cart", "evidence/cart")}}
	r.Specs[0].Attempts[0].Location = "shop_test.go:12"

	addCauses(r, dir)

	var page strings.Builder
	if err := r.WriteHTML(&page, nil); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"text": r.Text(), "Markdown": r.Markdown(), "JUnit": r.JUnit(), "HTML": page.String()} {
		for _, want := range []string{"shop_test.go:12", "likely cause: container cart exited; log line: DATABASE_URL is not set"} {
			if !strings.Contains(text, want) {
				t.Errorf("the %s report lacks %q", name, want)
			}
		}
	}
}

func TestAnOverloadDoesNotHideACause(t *testing.T) {
	overload := diagnose.Cause{Kind: diagnose.KindOverload, Text: "overloaded"}
	exit := diagnose.Cause{Kind: diagnose.KindExit, Text: "exited", Line: "no URL"}
	for want, causes := range map[string][]diagnose.Cause{
		"overloaded": {overload},
		"exited; log line: no URL; also, overloaded": {overload, exit},
	} {
		t.Run(want, func(t *testing.T) {
			if got := describeFirst(causes); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
