package build

import (
	"archive/zip"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/sumdb/dirhash"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

const publicModuleProxy = "https://" + download.ModuleProxy + "/"

// copyFromZip downloads a module's zip file, checks it against go.sum and extracts matching files.
func (d *fetcher) copyFromZip(ctx context.Context, g *nodeimage.GraphInput, path, pattern, to string) error {
	mod, err := requiredVersion(g, path)
	if err != nil {
		return err
	}
	escapedPath, err := module.EscapePath(mod.Path)
	if err != nil {
		return err
	}
	url := publicModuleProxy + escapedPath + "/@v/" + mod.Version + ".zip"
	file, err := d.download(ctx, url, mod, func() (digest.Digest, error) { return "", nil })
	if err != nil {
		return err
	}
	if sum, err := dirhash.HashZip(file, dirhash.Hash1); err != nil || !strings.Contains(string(g.SumFile), mod.Path+" "+mod.Version+" "+sum+"\n") {
		os.RemoveAll(filepath.Dir(file)) // so that the next run downloads it again
		return &download.ChecksumError{What: url, Err: fmt.Errorf("checksum does not match the go.sum of %s", g.Name)}
	}
	archive, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	files, err := fs.Sub(archive, mod.String())
	if err != nil {
		return err
	}
	return copyMatching(files, pattern, to)
}

// requiredVersion looks up a module's version in g's go.mod, honoring replace directives.
func requiredVersion(g *nodeimage.GraphInput, path string) (module.Version, error) {
	f, err := modfile.Parse(g.Name, g.ModFile, nil)
	if err != nil {
		return module.Version{}, fmt.Errorf("parsing the go.mod of %s: %w", g.Name, err)
	}
	for _, r := range f.Replace {
		if r.Old.Path == path {
			return r.New, nil
		}
	}
	for _, r := range f.Require {
		if r.Mod.Path == path {
			return r.Mod, nil
		}
	}
	return module.Version{}, fmt.Errorf("the go.mod of %s does not require %s", g.Name, path)
}
