package create

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

type noting struct {
	status.Reporter
	notes strings.Builder
}

func (n *noting) Note(format string, args ...any) { fmt.Fprintf(&n.notes, format, args...) }

func TestCheckMemory(t *testing.T) {
	const colima = 1980 << 20 // of a 2 GiB VM
	for name, test := range map[string]struct {
		memory                 int64
		controlPlanes, workers int
		hasOther               bool
		setting, want          string
	}{
		"one node":              {memory: colima, controlPlanes: 1},
		"two workers":           {memory: colima, controlPlanes: 1, workers: 2},
		"three control planes":  {memory: colima, controlPlanes: 3, want: "refused"},
		"the user knows better": {memory: colima, controlPlanes: 3, setting: "off"},
		"barely":                {memory: 2500e6, controlPlanes: 3, want: "warned"},
		"in 4 GiB":              {memory: 2 * colima, controlPlanes: 3},
		"beside another":        {memory: colima, controlPlanes: 1, hasOther: true, want: "warned"},
		"unknown":               {controlPlanes: 7},
	} {
		t.Run(name, func(t *testing.T) {
			env := clustertest.Env(t, clustertest.Engine(t))
			if test.hasOther {
				env = clustertest.NewCluster(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}).Env
			}
			reporter := &noting{Reporter: status.Discard}
			env.Reporter = reporter
			env.LookupEnv = func(name string) (string, bool) { return test.setting, name == memoryCheckVariable }
			cfg := &clusterconfig.Cluster{}
			for role, count := range map[nodespec.Role]int{nodespec.RoleControlPlane: test.controlPlanes, nodespec.RoleWorker: test.workers} {
				for range count {
					cfg.Nodes = append(cfg.Nodes, clusterconfig.Node{Role: role})
				}
			}
			err := checkMemory(t.Context(), provision.New(env, cfg), provider.Host{Memory: test.memory, MoreMemory: "the remedy"})
			got := ""
			switch {
			case err != nil && failure.Code(err) == failure.CodeHost && strings.Contains(fmt.Sprint(failure.Hints(err)), "the remedy"):
				got = "refused"
			case err != nil:
				t.Fatal(err)
			case strings.Contains(reporter.notes.String(), "the remedy"):
				got = "warned"
			}
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
