package e2erun

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
)

func TestMissingBuildTagsAreSuggested(t *testing.T) {
	for constraint, want := range map[string]string{
		"e2e":              "add the build tags: --tags own,e2e",
		"e2e && !nightly":  "add the build tags: --tags own,e2e",
		"e2e || smoke":     "add the build tags: --tags own,e2e",
		"e2e && own && ha": "add the build tags: --tags own,e2e,ha",
		"own":              "",
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"e2e_test.go": "//go:build " + constraint + "\n\npackage e2e\n", "doc.go": "package e2e\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := ""
		if err := noTestsError(dir, []string{"own"}); err != nil {
			got = failure.Hints(err)[0]
		}
		if got != want {
			t.Errorf("%s: hint %q, want %q", constraint, got, want)
		}
	}
}
