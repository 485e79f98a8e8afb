package build

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

const debianArchive = "the Debian archive"

// root is a root file system made of Debian packages.
type root struct {
	layer    *fileLayer
	packages []nodespec.PackageRecord
}

// nodeRoot is the name of the Debian root file system that nodes run on.
const nodeRoot = "node"

// debianRoot builds a root file system. Its packages are verified by Debian's signatures, and their
// exact versions are recorded.
func (d *fetcher) debianRoot(ctx context.Context, r nodeimage.Root) (root, error) {
	inputs := struct {
		Root     nodeimage.Root
		Packages []string
		Arch     string
		Format   int
	}{r, d.packagesOf(r), d.r.Arch, rootFormat}
	inputs.Root.Estimate = 0
	dir, err := d.step(ctx, "root-"+r.Name, inputs, func(dir string) error {
		raw := filepath.Join(dir, "raw.tar")
		if err := d.install(ctx, r, inputs.Packages, raw); err != nil {
			return err
		}
		defer os.Remove(raw)
		return cleanRoot(ctx, raw, dir, r.Without)
	})
	if err != nil {
		return root{}, err
	}
	var built root
	built.layer, err = openLayer(dir)
	if err == nil {
		err = readJSON(filepath.Join(dir, packagesFile), &built.packages)
	}
	return built, err
}

// packagesFile lists the Debian packages in a root file system. It is stored next to layer.tar.
const packagesFile = "packages.json"

// install writes a root file system as a tar archive by running apt in a container. If upstream
// is disabled or unreachable, it runs mmdebstrap on the host instead.
func (d *fetcher) install(ctx context.Context, r nodeimage.Root, packages []string, out string) error {
	err := d.installInEngine(ctx, r, packages, out)
	if !errors.Is(err, download.ErrOffline) {
		return err
	}
	if d.opts.Downloads.Disabled() != "" {
		err = nil // downloads were disabled on purpose, so do not report them as failed
	}
	return explainFallback(err, d.mmdebstrap(ctx, r, packages, out))
}

func (d *fetcher) packagesOf(r nodeimage.Root) []string {
	out := slices.Clone(r.Packages)
	for _, other := range d.r.Roots {
		if r.From != "" && other.Name == r.From {
			out = append(d.packagesOf(other), out...)
		}
	}
	return out
}

// sourceDate is the Unix timestamp of every file in a layer.
const sourceDate = 0

// rootFormat must be incremented whenever a code change produces a different root file system from
// the same packages.
const rootFormat = 6
