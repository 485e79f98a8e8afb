package imageparts

import (
	"bytes"
	"context"
	_ "embed" // for the scripts
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

const (
	layersDir  = agentapi.LayersDir
	volumesDir = "/var/lib/kubelet/kluster/volumes"
)

// Scripts that run inside nodes.
var (
	//go:embed unpack.sh
	unpackScript string
	//go:embed keep.sh
	keepScript string
	//go:embed link.sh
	linkScript string
	//go:embed volume.sh
	volumeScript string
)

// node tracks the installation in one Target.
type node struct {
	Target
	env    *cluster.Env
	step   status.Step
	layers []nodeimages.Layer // layers to install
	has    []string           // directory names of the layers already unpacked
}

// Dir returns the directory that the layer with a diff ID is unpacked into.
func Dir(diffID string) string { return path.Join(layersDir, strings.TrimPrefix(diffID, "sha256:")) }

// Dirs returns the directories that Unpack has filled, for agentapi.Install.
func Dirs(parts *nodeimages.Parts) []string { return xslices.Map(parts.Layers, layerDir) }

func layerDir(l nodeimages.Layer) string { return Dir(l.DiffID) }

// withoutOwn filters n.layers, dropping the layers that the node's image already contains.
func (n *node) withoutOwn(context.Context) error {
	own, err := nodeimages.LayersOf(provider.Image{Labels: n.Node.Labels})
	n.layers = slices.DeleteFunc(slices.Clone(n.layers), func(l nodeimages.Layer) bool { return own[l.Dir] == l.DiffID })
	return err
}

// listLayers records which layers the node already has.
func (n *node) listLayers(ctx context.Context) error {
	var out bytes.Buffer
	err := n.exec(ctx, provider.Command{Stdout: &out}, `mkdir -p "$1" && ls "$1"`, layersDir)
	n.has = strings.Fields(out.String())
	return err
}

func (n *node) lacks(l nodeimages.Layer) bool {
	return slices.Contains(n.layers, l) && !slices.Contains(n.has, path.Base(layerDir(l)))
}

// unpack extracts a layer's tar stream into a staging directory.
func (n *node) unpack(ctx context.Context, l nodeimages.Layer, r io.Reader) error {
	return n.exec(ctx, provider.Command{Stdin: r, Bulk: true}, unpackScript, layerDir(l))
}

// keep moves a fully unpacked layer from its staging directory into place.
func (n *node) keep(ctx context.Context, l nodeimages.Layer) error {
	return n.run(ctx, keepScript, layerDir(l))
}

// drop removes a partly unpacked layer, even if ctx is canceled. If that fails, the next attempt
// removes it.
func (n *node) drop(ctx context.Context, l nodeimages.Layer) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	_ = n.run(ctx, `rm -rf "$1.new"`, layerDir(l))
}

// activate symlinks the unpacked layers and volumes into place, and records what is installed.
func (n *node) activate(ctx context.Context) error {
	for _, l := range n.layers {
		if err := n.run(ctx, linkScript, layerDir(l), l.Dir); err != nil {
			return err
		}
	}
	for _, volume := range n.Volumes {
		if err := n.run(ctx, volumeScript, volumesDir, volume); err != nil {
			return err
		}
	}
	return WriteManifest(ctx, n.Node, n.Installed)
}

func (n *node) run(ctx context.Context, script string, args ...string) error {
	return n.exec(ctx, provider.Command{}, script, args...)
}

// exec runs a script. If the script fails, the error includes its output but not the script text.
func (n *node) exec(ctx context.Context, cmd provider.Command, script string, args ...string) error {
	cmd.Args = append([]string{"sh", "-c", cluster.SetUmask + script, "sh"}, args...)
	err := n.Node.Exec(ctx, cmd)
	if failed, ok := errors.AsType[*provider.ExecError](err); ok {
		return fmt.Errorf("exit status %d: %s", failed.Code, strings.TrimSpace(failed.Output))
	}
	return err
}
