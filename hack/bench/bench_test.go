package bench_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func jq(t *testing.T, input string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "jq", args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestCheck(t *testing.T) {
	for change, fails := range map[string]bool{
		".cpu *= 1.09": false, ".usable *= 5": false, ".starts = null": false, ".cpu *= 1.11": true, "(.starts | numbers) *= 1.11": true,
	} {
		now, err := jq(t, "", "select(.shape) | "+change, "recorded.json")
		if err != nil {
			t.Fatal(now, err)
		}
		out, err := jq(t, now, "-rsf", "check.jq", "--slurpfile", "recorded", "recorded.json")
		if (err != nil) != fails || strings.Contains(out, "up more than 10%") != fails {
			t.Errorf("%s: %v\n%s", change, err, out)
		}
	}
}

func TestDocsShowRecordedResults(t *testing.T) {
	table, err := jq(t, "", "-rsf", "report.jq", "recorded.json")
	if err != nil {
		t.Fatal(table, err)
	}
	if page, err := os.ReadFile("../../docs/figures.md"); !strings.Contains(string(page), table) {
		t.Errorf("docs/figures.md (%v) lacks:\n%s", err, table)
	}
}
