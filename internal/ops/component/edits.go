package component

import (
	"context"
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// planEdits returns the file edits that install or remove the job's binaries and update the node's
// list of replaced components.
func (j *job) planEdits(ctx context.Context) ([]agentapi.Edit, error) {
	var edits []agentapi.Edit
	record := slices.DeleteFunc(slices.Clone(j.replaced), func(r nodespec.Replacement) bool { return j.has(r.Name) })
	for _, it := range j.items {
		patch := unmountPatch
		if it.binary == nil {
			edits = append(edits, it.resetEdits()...)
		} else {
			_, replaced := j.replacement(it.name)
			patch = mountPatch
			edits = append(edits, it.setEdits(replaced)...)
			record = append(record, j.result(it).Replacement)
		}
		if it.static {
			manifest, err := j.patchManifest(ctx, it.component, patch)
			if err != nil {
				return nil, err
			}
			edits = append(edits, manifest...)
		}
	}
	if len(record) == 0 {
		return append(edits, agentapi.Remove(nodespec.ReplacedFile)), nil
	}
	text := encode.Indented(nodespec.Replaced{Version: nodespec.ReplacedVersion, Components: record})
	return append(edits, agentapi.Write(nodespec.ReplacedFile, text, 0o644)), nil
}

// result describes the user-supplied binary that the job installs or removes for one component.
func (j *job) result(it item) Replaced {
	r, _ := j.replacement(it.name)
	if it.binary != nil {
		r = nodespec.Replacement{Name: it.name, Source: it.binary.Path, Digest: it.binary.Digest, Handler: it.handler}
	}
	return Replaced{j.Name, r}
}

// stock returns the backup path for the component's original binary.
func (c component) stock() string { return path.Join(stateDir, "stock", c.name) }

func (c component) setEdits(replaced bool) []agentapi.Edit {
	edits := []agentapi.Edit{{Op: agentapi.OpHardLink, From: staged(c.name), Path: c.bin()}}
	if c.path != "" && !replaced {
		edits = append(edits, agentapi.Edit{Op: agentapi.OpCopy, From: c.path, Path: c.stock()})
	}
	switch {
	case c.kind == plugin: // copy, because CNI installer pods overwrite this file and cannot resolve our symlink
		edits = append(edits, agentapi.Edit{Op: agentapi.OpCopy, From: c.bin(), Path: c.path})
	case c.path != "":
		edits = append(edits, agentapi.Edit{Op: agentapi.OpSymlink, From: c.bin(), Path: c.path})
	case c.handler == nodespec.HandlerOCI:
		edits = append(edits, agentapi.Edit{Op: agentapi.OpSymlink, From: cri.AllOCI()[0].Shim, Path: cri.AddedOCI(c.name, c.handler).Shim})
	}
	return edits
}

func (c component) resetEdits() []agentapi.Edit {
	var edits []agentapi.Edit
	switch {
	case c.path != "":
		edits = []agentapi.Edit{{Op: agentapi.OpCopy, From: c.stock(), Path: c.path}, agentapi.Remove(c.stock())}
	case c.handler == nodespec.HandlerOCI:
		edits = []agentapi.Edit{agentapi.Remove(cri.AddedOCI(c.name, c.handler).Shim)}
	}
	return append(edits, agentapi.Remove(c.bin()))
}
