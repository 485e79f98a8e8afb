package checkpoint

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

//go:embed nodes.sh
var nodesScript string

// onNode calls a function of nodes.sh.
func (t *target) onNode(ctx context.Context, n apiservers.Member, cmd provider.Command) error {
	functions := localvolume.ListFunction() + "etcdutl_restore() (" + kubeadm.RestoreScript + ")\n"
	if err := innode.Script(ctx, t.Provider, n.ID, functions+nodesScript, cmd); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return nil
}

// nodeState is the state found by inspecting a node directly, rather than by reading etcd.
type nodeState struct {
	isControlPlane bool

	conf    []byte      // the content of nodespec.NodeFile
	pods    []types.UID // pods that have processes, except static pods
	volumes []string
	// down names a control plane component that is not working, if there is one.
	down string
	// halfRestored is true if a hard reset was killed before it replaced the node's etcd data.
	halfRestored bool
	// todo lists the volume restores and network agent restart that a reset has yet to do. It is
	// set only for the first control plane.
	todo []string
	// etcd is etcd's response with all objects, or nil if there was none. It is set only for the first
	// control plane.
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
		found.isControlPlane = cluster.IsControlPlane(n.Node)
		mu.Lock()
		defer mu.Unlock()
		all[n.Name] = found
		return err
	})
	return all, err
}

func parseNodeState(out string) nodeState {
	s := nodeState{volumes: localvolume.ParseList(out)}
	for line := range strings.Lines(out) {
		switch line = strings.TrimSuffix(line, "\n"); {
		case strings.HasPrefix(line, "down "):
			s.down = line[len("down "):]
		case strings.HasPrefix(line, "todo "):
			s.todo = append(s.todo, line[len("todo "):])
		case strings.HasPrefix(line, "conf "):
			s.conf = []byte(line[len("conf "):])
		case strings.HasPrefix(line, "etcd "):
			s.etcd = []byte(line[len("etcd "):])
		case line == "half-restored":
			s.halfRestored = true
		case strings.HasPrefix(line, "pod"):
			s.pods = append(s.pods, types.UID(line[len("pod"):]))
		}
	}
	return s
}

// todoRearm is the to-do list entry for restarting the network agent, which installs MetalLB. The
// underscore distinguishes it from the other entries, which are names of volumes to restore.
const todoRearm = "_rearm"

func (r *reset) editTodo(ctx context.Context, function string, items []string) error {
	if len(items) == 0 {
		return nil
	}
	return r.target.onNode(ctx, r.target.nodes[0], provider.Command{Args: append([]string{function}, items...)})
}

// clean stops pods, and then removes and restores volumes.
func (r *reset) clean(ctx context.Context, work map[string]cleanup) error {
	return xslices.Parallel(ctx, r.target.nodes, func(ctx context.Context, n apiservers.Member) error {
		c, ok := work[n.Name]
		if !ok {
			return nil
		}
		args := []string{"clean", strings.Join(c.stop, " "), strings.Join(c.forget, " "), fmt.Sprint(c.rearm)}
		if err := r.target.onNode(ctx, n, provider.Command{Args: append(args, c.remove...)}); err != nil {
			return err
		}
		for _, dir := range c.restore {
			if err := r.from.restoreVolume(ctx, localvolume.Volume{Node: n.Node, Dir: dir}); err != nil {
				return err
			}
		}
		return r.editTodo(ctx, "drop_todo", xslices.Map(c.restore, volumeOf))
	})
}
