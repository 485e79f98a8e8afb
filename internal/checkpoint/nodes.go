package checkpoint

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

//go:embed nodes.sh
var nodesScript string

// onNode calls a function of nodes.sh.
func (t *target) onNode(ctx context.Context, n cluster.Member, cmd provider.Command) error {
	const functions = "list_dirs() { " + snapshot.ListDirs + "; }\netcdutl_restore() (" + kubeadm.RestoreScript + ")\n"
	if err := t.RunScript(ctx, n.ID, functions+nodesScript, cmd); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return nil
}

// nodeState is the state found by inspecting a node directly, rather than by reading etcd.
type nodeState struct {
	pods    []types.UID // pods that have processes, except static pods
	volumes []string
	// down names a control plane component that is not working, if there is one.
	down string
	// halfRestored is true if a hard reset was killed before it replaced the node's etcd data.
	halfRestored bool
	// todo lists the volume restores and network agent restart that a reset has yet to do. It is
	// set only for the first control plane.
	todo []string
}

// inspectNodes returns the state of each node, by name.
func (t *target) inspectNodes(ctx context.Context) (map[string]nodeState, error) {
	var mu sync.Mutex
	all := map[string]nodeState{}
	err := xslices.Parallel(ctx, t.nodes, func(ctx context.Context, n cluster.Member) error {
		var out strings.Builder
		err := t.onNode(ctx, n, provider.Command{Args: slices.AppendSeq([]string{"inspect"}, maps.Keys(snapshotfmt.Provisioners)), Stdout: &out})
		mu.Lock()
		defer mu.Unlock()
		all[n.Name] = parseNodeState(out.String())
		return err
	})
	return all, err
}

func parseNodeState(out string) (s nodeState) {
	for line := range strings.Lines(out) {
		switch line = strings.TrimSuffix(line, "\n"); {
		case strings.HasPrefix(line, "down "):
			s.down = line[len("down "):]
		case strings.HasPrefix(line, "todo "):
			s.todo = append(s.todo, line[len("todo "):])
		case line == "half-restored":
			s.halfRestored = true
		case strings.HasPrefix(line, "pod"):
			s.pods = append(s.pods, types.UID(line[len("pod"):]))
		case snapshotfmt.Provisioners[path.Dir(line)] != "":
			s.volumes = append(s.volumes, line)
		}
	}
	return s
}

// cleanup lists the pods to stop and the volumes to remove or restore on one node.
type cleanup struct {
	stop, forget    []string // UIDs of pods to stop; "forget" pods also lose containers and logs
	remove, restore []string // volume directories
	rearm           bool
}

func (c cleanup) isEmpty() bool {
	return len(c.stop)+len(c.forget)+len(c.remove) == 0 && !c.rearm
}

// cleanups returns the pods and volumes to remove, keyed by node name.
func (r *reset) cleanups(seen *observation, p plan) map[string]cleanup {
	all, keep := map[string]cleanup{}, r.podUIDs()
	for _, n := range r.nodes {
		has, saved := seen.nodes[n.Name], r.from.volumesOf(n.Name)
		c := cleanup{
			rearm:  (p.rearm || slices.Contains(seen.todo, todoRearm)) && cluster.IsControlPlane(n.Node),
			remove: xslices.Filter(has.volumes, func(dir string) bool { return !slices.Contains(saved, dir) && !r.from.isMounted(dir) }),
		}
		// A new pod may have started since the node was inspected.
		for _, uid := range xslices.Distinct(append(has.pods, r.podsOn(n.Name, seen.live)...)) {
			if !keep.Has(uid) {
				c.stop = append(c.stop, string(uid))
			}
		}
		c.stop, c.forget = append(c.stop, uidsOn(n.Name, p.postponed)...), uidsOn(n.Name, p.parked)
		if !c.isEmpty() {
			all[n.Name] = c
		}
	}
	return all
}

func uidsOn(node string, all []*corev1.Pod) (uids []string) {
	for _, pod := range all {
		if pod.Spec.NodeName == node || pod.Spec.NodeName == "" {
			uids = append(uids, string(pod.UID))
		}
	}
	return uids
}

// todoRearm is the to-do list entry for restarting the network agent, which installs MetalLB. The
// underscore distinguishes it from the other entries, which are names of volumes to restore.
const todoRearm = "_rearm"

// recordTodo saves a to-do list (volume restores, network agent restart) on the first control
// plane. Call it before editing etcd, because the list is derived from the changes being undone.
func (r *reset) recordTodo(ctx context.Context, seen *observation, p plan) error {
	items := r.deletedVolumes(seen.live)
	if p.rearm {
		items = append(items, todoRearm)
	}
	return r.editTodo(ctx, "add_todo", items)
}

func (r *reset) editTodo(ctx context.Context, function string, items []string) error {
	if len(items) == 0 {
		return nil
	}
	return r.onNode(ctx, r.nodes[0], provider.Command{Args: append([]string{function}, items...)})
}

// restores returns the volumes to restore, keyed by node name.
func (r *reset) restores(seen *observation) map[string]cleanup {
	all, stale := map[string]cleanup{}, append(r.deletedVolumes(seen.live), seen.todo...)
	for _, n := range r.from.Nodes {
		needed := func(dir string) bool {
			return r.staleVolumes || slices.Contains(stale, volumeOf(dir)) || !slices.Contains(seen.nodes[n.Name].volumes, dir)
		}
		if dirs := xslices.Filter(n.Volumes, needed); len(dirs) > 0 {
			all[n.Name] = cleanup{restore: dirs}
		}
	}
	return all
}

func (r *reset) podsOn(node string, live state) (uids []types.UID) {
	for _, o := range live.under(pods) {
		if pod := as[corev1.Pod](o); pod.Spec.NodeName == node && !r.isDerived(o) {
			uids = append(uids, pod.UID)
		}
	}
	return uids
}

// clean stops pods, and then removes and restores volumes.
func (r *reset) clean(ctx context.Context, work map[string]cleanup) error {
	return xslices.Parallel(ctx, r.nodes, func(ctx context.Context, n cluster.Member) error {
		c, ok := work[n.Name]
		if !ok {
			return nil
		}
		args := []string{"clean", strings.Join(c.stop, " "), strings.Join(c.forget, " "), fmt.Sprint(c.rearm)}
		if err := r.onNode(ctx, n, provider.Command{Args: append(args, c.remove...)}); err != nil {
			return err
		}
		for _, dir := range c.restore {
			if err := r.from.restoreVolume(ctx, n, dir); err != nil {
				return fmt.Errorf("restoring volume %s: %w", dir, err)
			}
		}
		return r.editTodo(ctx, "drop_todo", xslices.Map(c.restore, volumeOf))
	})
}
