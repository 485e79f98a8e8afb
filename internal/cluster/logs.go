package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/logs/logdump"
	"github.com/kluster-project/kluster/provider"
)

// LogMachines describes machines for log collection, with their current container runtimes. For an
// unresponsive node, it uses the runtime that the node was created with.
func (env *Env) LogMachines(ctx context.Context, nodes []provider.Node) []logdump.Machine {
	machines := make([]logdump.Machine, len(nodes))
	for i, info := range env.DescribeLive(ctx, nodes) {
		machines[i] = logdump.Machine{Node: nodes[i], Role: info.Role}
		switch {
		case IsLoadBalancer(nodes[i]):
			machines[i].Config = []string{BalancerKind(nodes[i]).File}
		case !IsRegistry(nodes[i]):
			runtime := info.LogRuntime()
			machines[i].Runtime = &runtime
		}
	}
	return machines
}

// LogRuntime returns the node's container runtime, or the default runtime if it is unknown.
func (i NodeInfo) LogRuntime() cri.Runtime {
	if runtime, err := cri.Get(i.Runtime); err == nil {
		return runtime
	}
	return cri.All()[0]
}

// LogDirTimeLayout is the format of the timestamp at the end of a log directory's name. The
// timestamp records when the failed attempt to create the cluster began.
const LogDirTimeLayout = "20060102T150405"

// FailedCreate is the log directory of a failed cluster creation.
type FailedCreate struct {
	Path  string
	Began time.Time
}

// FailuresIn lists the log directories of failed cluster creations in dir, oldest first.
func FailuresIn(dir string) ([]FailedCreate, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("listing the logs of failed creates: %w", err)
	}
	var found []FailedCreate
	for _, e := range entries {
		end := e.Name()[strings.LastIndex(e.Name(), "-")+1:]
		if at, err := time.Parse(LogDirTimeLayout, end); err == nil && e.IsDir() {
			found = append(found, FailedCreate{filepath.Join(dir, e.Name()), at})
		}
	}
	slices.SortFunc(found, func(a, b FailedCreate) int { return a.Began.Compare(b.Began) })
	return found, nil
}
