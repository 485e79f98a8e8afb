package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTag(t *testing.T) {
	script, err := filepath.Abs("tag.sh")
	if err != nil {
		t.Fatal(err)
	}
	requirements, err := os.ReadFile("../../e2e/framework/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("REQUIREMENTS", string(requirements))
	run(t, "sh", "-ec", `git init -q && mkdir -p action e2e/framework klustertest/v2
		echo "$REQUIREMENTS" | sed -E 's#(klustertest/v2) v2\S+#\1 v2.0.0#' > e2e/framework/go.mod`)

	for _, step := range []struct{ change, version, want string }{
		{"echo a > klustertest/v2/a.go", "v1.0.0", "v1.0.0 e2e/framework/v1.0.0 klustertest/v2.0.0"},
		{"echo a > other.go", "v1.0.0", "error: tag v1.0.0 already exists"},
		{"echo v1.0.0 > action/VERSION; echo c > other.go", "v1.0.1", "error: action/VERSION is not v1.0.1"},
		{"echo b > other.go", "v1.0.1", "v1.0.1 e2e/framework/v1.0.1"},
		{"echo b > klustertest/v2/a.go", "v1.1.0", "error: klustertest/v2 has changed since klustertest/v2.0.0"},
		{"sed -i 's/v2 v2.0.0/v2 v2.1.0/' e2e/framework/go.mod", "v1.1.0", "v1.1.0 e2e/framework/v1.1.0 klustertest/v2.1.0"},
	} {
		run(t, "sh", "-ec", "echo "+step.version+" > action/VERSION; "+step.change+"; git add .; git -c user.name=test -c user.email=test@example.com commit -qm change")
		out, err := exec.CommandContext(t.Context(), script, step.version).CombinedOutput()
		got, _, _ := strings.Cut(strings.Join(strings.Fields(string(out)), " "), " hint:")
		if got != step.want || (err != nil) != strings.HasPrefix(step.want, "error") {
			t.Fatalf("after %q: got %q, %v; want %q", step.change, got, err, step.want)
		}
	}
}
