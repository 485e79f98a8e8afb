package checkpoint

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/nodeconfig"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/logs/nodehistory"
	"github.com/kluster-project/kluster/provider"
)

//go:embed nodes.sh
var nodesScript string

// onNode calls a function of nodes.sh.
func (t *target) onNode(ctx context.Context, n apiservers.Member, cmd provider.Command) error {
	functions := localvolume.ListFunction() + nodeconfig.Functions() + nodehistory.Functions() +
		"etcdutl_restore() (" + kubeadm.RestoreScript + ")\n"
	if err := innode.Script(ctx, t.Provider, n.ID, functions+nodesScript, cmd); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return nil
}

// onNodes calls a function of nodes.sh on each node for which call returns one, with its arguments.
func (t *target) onNodes(ctx context.Context, call func(apiservers.Member) []string) error {
	return xslices.Parallel(ctx, t.nodes, func(ctx context.Context, n apiservers.Member) error {
		args := call(n)
		if args == nil {
			return nil
		}
		return t.onNode(ctx, n, provider.Command{Args: args})
	})
}

func words(uids []types.UID) string {
	return strings.Join(xslices.Map(uids, func(uid types.UID) string { return string(uid) }), " ")
}

// observation is the state of a cluster at one moment.
type observation struct {
	at    time.Time
	live  state // nil if etcd is unreadable
	nodes map[string]nodeState
	todo  []string // see nodeState.todo
	// broken says why the control plane does not work, or is empty if it does.
	broken string
}

// down is like broken, but includes the nodes' units.
func (o *observation) down() string {
	for name, n := range o.nodes {
		if len(n.config.StoppedUnits) > 0 {
			return n.config.StoppedUnits[0] + " on " + name + " is not running"
		}
	}
	return o.broken
}

func (o *observation) isKilled(pod types.UID) bool {
	for _, n := range o.nodes {
		if slices.Contains(n.killed, pod) {
			return true
		}
	}
	return false
}

// look observes the cluster with a function of nodes.sh.
func (t *target) look(ctx context.Context, function ...string) (*observation, error) {
	seen := &observation{at: time.Now()}
	var err error
	seen.nodes, err = t.inspectNodes(ctx, function)
	if err != nil {
		return nil, err
	}
	live, unreadable := parseRange(seen.nodes[t.nodes[0].Name].etcd)
	seen.live = live
	seen.todo = seen.nodes[t.nodes[0].Name].todo
	for name, n := range seen.nodes {
		if n.down != "" {
			seen.broken = n.down + " on " + name + " is not ready"
		}
	}
	if unreadable != nil {
		seen.broken = "etcd does not respond"
	}
	return seen, context.Cause(ctx)
}

// nodeState is the state found by inspecting a node directly, rather than by reading etcd.
type nodeState struct {
	conf    []byte // the content of nodespec.NodeFile
	config  nodeconfig.State
	pods    []types.UID // pods that have processes, except static pods
	volumes []string
	// down names a control plane component that is not working, if there is one.
	down string

	// These show where a reset was killed: after it killed pods, after it stopped the controllers, and
	// before it replaced the node's etcd data.
	killed                           []types.UID
	controllersStopped, halfRestored bool

	// These are set only for the first control plane. todo names the volumes that a reset has yet to
	// restore. etcd is etcd's response with all objects, or nil if there was none.
	todo []string
	etcd []byte
}

// inspectNodes returns the state of each node, by name. Each node needs only one exec, because an
// exec takes longer than the work in it.
func (t *target) inspectNodes(ctx context.Context, function []string) (map[string]nodeState, error) {
	var mu sync.Mutex
	all := map[string]nodeState{}
	err := xslices.Parallel(ctx, t.nodes, func(ctx context.Context, n apiservers.Member) error {
		args := function
		if n.ID == t.nodes[0].ID {
			args = slices.Concat(function, readCommand())
		}
		var out strings.Builder
		err := t.onNode(ctx, n, provider.Command{Args: args, Env: []string{"NODE_FILE=" + nodespec.NodeFile}, Stdout: &out})
		found := parseNodeState(out.String())
		mu.Lock()
		defer mu.Unlock()
		all[n.Name] = found
		return err
	})
	return all, err
}

func parseNodeState(out string) nodeState {
	s := nodeState{volumes: localvolume.ParseList(out), config: nodeconfig.Parse(out)}
	for line := range strings.Lines(out) {
		switch word, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); word {
		case "conf":
			s.conf = []byte(rest)
		case "down":
			s.down = rest
		case "killed":
			s.killed = append(s.killed, types.UID(rest))
		case "controllers-stopped":
			s.controllersStopped = true
		case "half-restored":
			s.halfRestored = true
		case "todo":
			s.todo = append(s.todo, rest)
		case "etcd":
			s.etcd = []byte(rest)
		default:
			if uid, ok := strings.CutPrefix(word, "pod"); ok {
				s.pods = append(s.pods, types.UID(strings.ReplaceAll(uid, "_", "-")))
			}
		}
	}
	return s
}

func (r *reset) editTodo(ctx context.Context, function string, items []string) error {
	if len(items) == 0 {
		return nil
	}
	return r.target.onNode(ctx, r.target.nodes[0], provider.Command{Args: append([]string{function}, items...)})
}
