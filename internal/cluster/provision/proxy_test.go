package provision

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeCurl defines shell functions that replace a node's commands. Successive calls to curl print
// the files named 0, 1, 2 and so on.
const fakeCurl = `pgrep() { [ -e 0 ]; }; sleep() { :; }
curl() { n=$(wc -l <asked); echo >>asked; cat "$n"; }; : >asked
`

func TestWaitForKubeProxy(t *testing.T) {
	metrics := func(pending, queued, synced int) string {
		return fmt.Sprintf(`# HELP kubeproxy_sync_proxy_rules_endpoint_changes_pending [ALPHA] Pending proxy rules Endpoint changes
kubeproxy_sync_proxy_rules_endpoint_changes_pending %d
kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{ip_family="IPv4"} 1.798223924%de+09
kubeproxy_sync_proxy_rules_last_timestamp_seconds{ip_family="IPv4"} 1.798223924%de+09
`, pending, queued, synced)
	}
	done := metrics(0, 1, 2)
	for name, responses := range map[string][]string{
		"there is none":          {},
		"it is done":             {done, done},
		"it does not listen yet": {"", done, done},
		"a change after a sync":  {metrics(0, 3, 2), done, done},
		"a change during a sync": {metrics(1, 1, 2), done, done},
		"a change on its way":    {done, metrics(1, 3, 2), done, done},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "bash", "-c", fakeCurl+proxyScript)
			cmd.Dir = t.TempDir()
			for i, text := range responses {
				if err := os.WriteFile(filepath.Join(cmd.Dir, fmt.Sprint(i)), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out, err := cmd.CombinedOutput()
			asked, _ := os.ReadFile(filepath.Join(cmd.Dir, "asked"))
			if got := strings.Count(string(asked), "\n"); err != nil || got != len(responses) {
				t.Errorf("asked %d times, want %d: %v\n%s", got, len(responses), err, out)
			}
		})
	}
}
