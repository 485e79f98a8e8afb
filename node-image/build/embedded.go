package build

import (
	"context"
	"embed"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Release builds embed the kluster binaries that run inside nodes, so that users do not need Go.
//
//go:embed carried
var embedded embed.FS

// CarriedFile returns the path of a zstd-compressed binary that release builds embed. The path is
// relative to this package's directory.
func CarriedFile(arch, name string) string { return path.Join("carried", name+"."+arch+".zst") }

// Carries reports whether this executable embeds the kluster binaries that run inside nodes of the
// given architecture. If so, building a default node image does not require Go.
func Carries(arch string) bool {
	_, err := fs.Stat(embedded, CarriedFile(arch, nodeimage.NodeLayer))
	return err == nil
}

func (o Options) embeddedFiles() fs.FS {
	if o.carried != nil {
		return o.carried
	}
	return embedded
}

// withoutEmbedded returns a copy of r that avoids compiling binaries already embedded in kluster.
// The returned map lists the binaries of each skipped Go build.
func withoutEmbedded(r *nodeimage.Recipe, files fs.FS) (*nodeimage.Recipe, map[string][]string) {
	out, carried := *r, map[string][]string{}
	out.Graphs = slices.Clone(r.Graphs)
	for i, g := range out.Graphs {
		var names []string
		for _, pkg := range g.Packages {
			name, own := strings.CutPrefix(pkg, "./")
			if _, err := fs.Stat(files, CarriedFile(r.Arch, name)); own && err == nil {
				names = append(names, name)
			}
		}
		if len(names) > 0 && len(names) == len(g.Packages) {
			carried[g.Name], out.Graphs[i].Packages = names, nil
		}
	}
	return &out, carried
}

// unpackEmbedded extracts the binaries embedded in kluster, so that they need not be compiled.
func (b *builder) unpackEmbedded(ctx context.Context, p *parts) error {
	for graph, names := range b.carried {
		dir, err := b.step(ctx, "carried-"+graph, goBuildInputs{Graph: *b.r.Graph(graph), Arch: b.r.Arch}, func(dir string) error {
			for _, name := range names {
				to := filepath.Join(dir, name)
				if err := readDecompressed(b.opts.embeddedFiles().Open, CarriedFile(b.r.Arch, name), func(r io.Reader) error { return writeFile(to, r) }); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		setPart(p, p.outputs, graph, dir)
	}
	return nil
}

// CompileOwn compiles the kluster binaries that run inside nodes, for embedding in a release. It
// returns their paths keyed by name. If names is empty, it compiles all of them.
func CompileOwn(ctx context.Context, names []string, opts Options) (map[string]string, error) {
	x, err := nodeimage.Begin(ctx, nodeimage.Spec{Source: nodeimage.SourceRelease, Arch: opts.Arch}, opts.env)
	if err != nil {
		return nil, err
	}
	for _, comp := range x.C.Components {
		if strings.HasPrefix(comp.Name, "kluster-") && (len(names) == 0 || slices.Contains(names, comp.Name)) {
			x.Components = append(x.Components, comp)
		}
	}
	if len(x.Components) < len(names) {
		return nil, &nodeimage.SpecError{Field: "component", Reason: "at least one of these is not a kluster binary: " + strings.Join(names, ", ")}
	}
	built, err := buildSelected(ctx, x, opts)
	files := map[string]string{}
	for _, f := range built {
		files[f.Name] = f.from
	}
	return files, err
}
