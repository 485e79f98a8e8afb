package component

import (
	"context"
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// planEdits returns the file edits that install or remove the job's binaries and update the node's
// list of replaced components.
func (j *job) planEdits(ctx context.Context) ([]edit, error) {
	var edits []edit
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
		return append(edits, remove(nodespec.ReplacedFile)), nil
	}
	return append(edits, write(encode.Indented(nodespec.Replaced{Version: nodespec.ReplacedVersion, Components: record}), nodespec.ReplacedFile)), nil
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

func (c component) setEdits(replaced bool) []edit {
	edits := []edit{{"link", staged(c.name), c.bin()}}
	if c.path != "" && !replaced {
		edits = append(edits, edit{"copy", c.path, c.stock()})
	}
	switch {
	case c.kind == plugin: // copy, because CNI installer pods overwrite this file and cannot resolve our symlink
		edits = append(edits, edit{"copy", c.bin(), c.path})
	case c.path != "":
		edits = append(edits, edit{"symlink", c.bin(), c.path})
	case c.handler == nodespec.HandlerOCI:
		edits = append(edits, edit{"symlink", cri.AllOCI()[0].Shim, cri.AddedOCI(c.name, c.handler).Shim})
	}
	return edits
}

func (c component) resetEdits() []edit {
	var edits []edit
	switch {
	case c.path != "":
		edits = []edit{{"copy", c.stock(), c.path}, remove(c.stock())}
	case c.handler == nodespec.HandlerOCI:
		edits = []edit{remove(cri.AddedOCI(c.name, c.handler).Shim)}
	}
	return append(edits, remove(c.bin()))
}
