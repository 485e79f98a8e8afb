// Package nodeconfig saves, compares and repairs kluster's part of a node: its systemd units, the
// static pod manifests, and the configuration of the kubelet, the container runtime and the pod network.
package nodeconfig

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// storeDir holds a node's saved copies, in one directory for each ID.
	storeDir = nodespec.CheckpointDir + "/config"

	// currentID stands for the node's current files.
	currentID = "-"
)

//go:embed config.sh
var script string

// Functions defines the shell function inspect_config, for scripts that save an exec by inspecting
// the node themselves. Parse reads its output.
func Functions() string { return "CONFIG_STORE=" + storeDir + "\n" + script }

// Save copies the configuration files of a running node.
func Save(ctx context.Context, p provider.Provider, n provider.Node, id string) error {
	return call(ctx, p, n, "saving the configuration of", "save_config", id)
}

// Keep puts the current version of some files into all saved copies, so that Repair leaves them.
func Keep(ctx context.Context, p provider.Provider, n provider.Node, paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	return call(ctx, p, n, "updating the checkpoints of", append([]string{"keep_config"}, paths...)...)
}

// Repair returns files to their saved copy, and restarts the node's units.
func Repair(ctx context.Context, p provider.Provider, n provider.Node, id string, paths []string) error {
	return call(ctx, p, n, "cannot repair", append([]string{"repair_config", id}, paths...)...)
}

func call(ctx context.Context, p provider.Provider, n provider.Node, doing string, args ...string) error {
	if err := innode.Script(ctx, p, n.ID, Functions()+`"$@"`, provider.Command{Args: args}); err != nil {
		return fmt.Errorf("%s node %s: %w", doing, n.Name, err)
	}
	return nil
}

// State is the result of inspecting a node.
type State struct {
	// StoppedUnits lists the units that should run but do not.
	StoppedUnits []string
	// files holds the checksums by ID and path.
	files map[string]map[string]string
	// swaps lists the runtime swaps that each saved copy has followed, by ID.
	swaps map[string][]Swap
}

// Inspect returns the state of a running node.
func Inspect(ctx context.Context, p provider.Provider, n provider.Node) (State, error) {
	var out strings.Builder
	cmd := provider.Command{Args: []string{"inspect_config"}, Stdout: &out}
	if err := innode.Script(ctx, p, n.ID, Functions()+`"$@"`, cmd); err != nil {
		return State{}, fmt.Errorf("reading the configuration of node %s: %w", n.Name, err)
	}
	return Parse(out.String()), nil
}

// Parse reads the output of inspect_config. It ignores other lines.
func Parse(out string) State {
	s := State{files: map[string]map[string]string{}, swaps: map[string][]Swap{}}
	var index map[string]string
	for line := range strings.Lines(out) {
		switch word, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); {
		case word == "stopped-unit":
			s.StoppedUnits = append(s.StoppedUnits, rest)
		case word == "swapped":
			s.addSwap(rest)
		case word == "begin-files":
			index = map[string]string{}
			s.files[rest] = index
		case word == "end-files":
			index = nil
		case index != nil && word == "link":
			target, path, _ := strings.Cut(rest, "\t")
			index["/"+path] = target
		case index != nil: // CHECKSUM SIZE PATH
			_, path, _ := strings.Cut(rest, " ")
			index["/"+path] = word
		}
	}
	return s
}

// File is a file that differs from its saved copy.
type File struct {
	Path          string
	Saved, Exists bool
}

// Changed returns the files that differ from a saved copy, sorted by path. It returns none if the
// node has no copy with that ID.
func (s State) Changed(id string) []File {
	saved, current := s.files[id], s.files[currentID]
	if saved == nil {
		return nil
	}
	return compare(saved, current)
}

func compare(saved, current map[string]string) []File {
	var changed []File
	for _, path := range sets.List(sets.KeySet(saved).Union(sets.KeySet(current))) {
		if saved[path] != current[path] {
			changed = append(changed, File{Path: path, Saved: saved[path] != "", Exists: current[path] != ""})
		}
	}
	return changed
}
