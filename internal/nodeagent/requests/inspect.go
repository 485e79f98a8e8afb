package requests

import (
	"context"
	"errors"
	"os"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/history"
)

func (n *Node) inspect(ctx context.Context, want agentapi.Inspect) (agentapi.Node, error) {
	state := agentapi.Node{Conf: n.Conf}
	if want.UnlessFaulty && len(n.glob(faultspec.StateDir+"/*.json")) > 0 {
		return state, errors.New("a fault is active")
	}
	var requests sync.WaitGroup
	if want.Objects {
		requests.Go(func() { state.Objects, _ = etcd.Objects(ctx, n.Conf.Addrs[0]) }) // a reset repairs etcd
	}
	running := n.processes()
	requests.Go(func() { controlPlane{n}.inspect(ctx, running, &state) })

	state.StoppedUnits = n.stoppedUnits(ctx, running)
	state.Proofs = n.proofs()
	state.Suspended = podControl{n}.suspended()
	state.Todo = n.names(todoDir)
	state.Ports = n.ports(want.PortsOf)
	state.Pulls = map[string]agentapi.Pull{}
	for name, text := range n.pullRecords() {
		state.Pulls[name] = agentapi.Pull{Text: text}
	}
	state.Crashed = crashedPods(n.text(history.Dir, history.JournalFile))
	var runtimeErr error
	if len(state.StoppedUnits) == 0 { // a suspended runtime would not answer
		runtimeErr = n.withRuntime(ctx, func(ctx context.Context, c criClient) error { return c.inspect(ctx, want, &state) })
	}
	addProcesses(&state, running)
	if want.Layers {
		for i, c := range state.Containers {
			state.Containers[i].HidesFiles = c.Running && n.treesOf(c.ID, running) == nil
		}
	}
	requests.Wait()
	if runtimeErr != nil {
		state.Down = "the container runtime"
	}
	return state, nil
}

func (c criClient) inspect(ctx context.Context, want agentapi.Inspect, state *agentapi.Node) (err error) {
	state.Containers, err = c.containers(ctx, nil)
	if err != nil {
		return err
	}
	if want.Probes && len(state.Suspended) == 0 { // a suspended pod would not answer
		state.Unready = c.probeAll(ctx, state.Containers, state.Proofs)
	}
	if want.Refresh {
		c.refresh(ctx, want.Loaded)
	}
	images, err := c.images(ctx)
	if err != nil {
		return err
	}
	state.Images = idsByTag(images)
	addImages(state.Pulls, images)
	return nil
}

func addProcesses(state *agentapi.Node, running []process) {
	alive := map[string]bool{}
	for _, p := range running {
		state.Pods = append(state.Pods, p.pod)
		if !p.isSuspended {
			state.Active = append(state.Active, p.pod)
			alive[p.container] = true
		}
	}
	state.Pods, state.Active = xslices.Distinct(state.Pods), xslices.Distinct(state.Active)
	for i, c := range state.Containers {
		state.Containers[i].HasProcess = alive[c.ID]
	}
}

func crashedPods(journal string) []types.UID {
	var pods []types.UID
	for _, entry := range history.Parse([]byte(journal + "\n")) {
		if entry.Exit != nil {
			pods = append(pods, entry.Exit.PodUID)
		}
	}
	return xslices.Distinct(pods)
}

// clearHistory marks the time first. From then on, the recorder keeps no log that is older.
func (n *Node) clearHistory(context.Context) error {
	if err := os.MkdirAll(n.path(history.Dir), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(n.path(history.Dir, history.ResetFile), []byte("\n"), 0o600); err != nil {
		return err
	}
	for _, file := range append(n.glob(history.Dir+"/*.jsonl*"), n.glob(history.Dir+"/"+history.EarlierSecretsFile+"*")...) {
		if err := files.Remove(n.path(file)); err != nil {
			return err
		}
	}
	if os.RemoveAll(n.path(history.Dir, history.LogsDir)) == nil {
		return nil
	}
	return os.RemoveAll(n.path(history.Dir, history.LogsDir)) // the recorder had just added a log
}
