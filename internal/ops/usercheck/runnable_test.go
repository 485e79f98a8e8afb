//go:build unix

package usercheck

import (
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
)

func TestCheckRunnable(t *testing.T) {
	for _, test := range []struct {
		name, line string
		want       int
	}{
		{"path", "/bin/sh -c true", failure.CodeOK},
		{"in PATH", "  sh test.sh", failure.CodeOK},
		{"builtin", "cd test && ./run.sh", failure.CodeOK},
		{"keyword", "for i in 1 2; do ./run.sh; done", failure.CodeOK},
		{"assignment", "V=1 ./run.sh", failure.CodeOK},
		{"variable", "$HOME/run.sh", failure.CodeOK},
		{"quotes", `"./my test.sh"`, failure.CodeOK},
		{"missing file", "./no-such-test.sh -v", failure.CodeUsage},
		{"not executable", "./usercheck.go", failure.CodeUsage},
		{"not in PATH", "no-such-test-runner ./test", failure.CodeUsage},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := CheckRunnable(t.Context(), test.line)
			if got := failure.Code(err); got != test.want {
				t.Errorf("got status %d (%v), want %d", got, err, test.want)
			}
		})
	}
}
