package create

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

func TestOldLogsAreRemoved(t *testing.T) {
	p := clustertest.Engine(t)
	env := clustertest.Env(t, p)
	logs := filepath.Join(env.CacheDir, "logs")
	own := []string{"mine", "mine-2001"} // somebody else's
	for i := range logDirsKept + 3 {
		// Choose names whose alphabetical order is the reverse of their timestamp order.
		own = append(own, fmt.Sprintf("%c-b-200101%02dT101112", 'z'-i, i+1))
	}
	for _, name := range own {
		if err := os.MkdirAll(filepath.Join(logs, name, "node"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	_, err := Run(t.Context(), env, wanted(t, "a", 1))
	var failed interface{ LogPath() string }
	if !errors.As(err, &failed) || failed.LogPath() == "" {
		t.Fatalf("no logs: %v", err)
	}
	entries, err := os.ReadDir(logs)
	if err != nil {
		t.Fatal(err)
	}
	var kept []string
	for _, e := range entries {
		kept = append(kept, e.Name())
	}
	want := append([]string{filepath.Base(failed.LogPath()), "mine", "mine-2001"}, own[len(own)-logDirsKept+1:]...)
	slices.Sort(want)
	if !slices.Equal(kept, want) {
		t.Errorf("kept %v, want %v", kept, want)
	}
}

// If Run fails, it exports the logs. The error names the log directory and the first problem found
// in the logs. Log collection runs no commands in the load balancer.
func TestFailedCreateExportsLogs(t *testing.T) {
	p := clustertest.Engine(t)
	var mu sync.Mutex
	asked := map[string]int{}
	p.Handle = func(_ context.Context, n provider.Node, cmd provider.Command) int {
		mu.Lock()
		asked[n.Name]++
		mu.Unlock()
		if cmd.Args[0] == "systemctl" && cmd.Args[1] == "show" {
			fmt.Fprintln(cmd.Stdout, "Id=kubelet.service\nActiveState=failed\nSubState=failed")
			return 0
		}
		return 1
	}
	_, err := Run(t.Context(), clustertest.Env(t, p), wanted(t, "c", 1))
	var failed interface{ LogPath() string }
	if !errors.As(err, &failed) {
		t.Fatalf("no logs: %v", err)
	}
	if data, err := os.ReadFile(filepath.Join(failed.LogPath(), "summary.txt")); err != nil || !strings.Contains(string(data), "unit kubelet.service is failed (failed)") {
		t.Errorf("%s, %v", data, err)
	}
	var said strings.Builder
	if failure.Print(&said, err); !strings.Contains(said.String(), "| c-control-plane-1: unit kubelet.service is failed (failed)") {
		t.Error(said.String())
	}
	if asked["c-control-plane-1"] == 0 || asked["c-lb"] > 0 {
		t.Errorf("asked %v", asked)
	}
	if info, err := os.Stat(filepath.Join(failed.LogPath(), "nodes", "c-lb", "engine.json")); err != nil {
		t.Errorf("%v, %v", info, err)
	}
}
