package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestPublisher(t *testing.T) {
	script, err := filepath.Abs("publisher.sh")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := os.WriteFile("go.mod", []byte("module github.com/acme/kluster\n\ngo 1.26\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for repository, want := range map[string]string{
		"acme/kluster":  "ghcr.io/acme/node\n",
		"ACME/kluster":  "ghcr.io/acme/node\n",
		"other/kluster": "error: the release is published by other/kluster, but go.mod names github.com/acme/kluster\n",
		"acme/fork":     "error: ",
	} {
		out, err := exec.CommandContext(t.Context(), script, repository).CombinedOutput()
		if !strings.HasPrefix(string(out), want) || (err != nil) != strings.HasPrefix(want, "error") {
			t.Errorf("%s: got %q, %v; want %q", repository, out, err, want)
		}
	}
}
