package shellquote_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/shellquote"
)

// TestQuotingRoundTripsThroughShell checks the quoting against a real shell.
func TestQuotingRoundTripsThroughShell(t *testing.T) {
	words := []string{"plain", "--flag=value", "", "two words", "it's", `\[sig-node\] Pods $`, "a\nb", "*", "ö"}
	out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", `printf '%s\0' `+shellquote.Join(words)).Output()
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); !slices.Equal(got, words) {
		t.Errorf("%q", got)
	}
	if got := shellquote.Join(words[:2]); got != "plain --flag=value" {
		t.Errorf("%q", got)
	}
}

func TestSummary(t *testing.T) {
	for _, tc := range []struct {
		name, want string
		args       []string
	}{
		{name: "a command", args: []string{"crictl", "rmi", "app"}, want: "crictl rmi app"},
		{name: "a short script", args: []string{"sh", "-c", "exit 1"}, want: "sh -c exit 1"},
		{name: "a script of two lines", args: []string{"timeout", "5", "/bin/bash", "-ec", "a\nb", "arg"}, want: "timeout 5 /bin/bash -ec ..."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := shellquote.Summary(tc.args); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
