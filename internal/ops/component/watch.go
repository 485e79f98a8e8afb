package component

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// watchEvery is how often Watch looks at the files. Polling also works on the shared file systems
// of VMs, which deliver no events.
const watchEvery = 500 * time.Millisecond

// Watch calls apply() with all binaries, and again with the changed binaries whenever a source
// changes. It reports errors to failed() and keeps watching until ctx is done.
func Watch(ctx context.Context, sources []Source, build Build, reporter status.Reporter, apply func(Binaries) error, failed func(error)) error {
	installed := map[string]string{} // digests by name
	for {
		files := build.inputs(ctx, sources)
		before := fingerprint(files) // taken first, so that a change during the build is noticed
		if err := applyChanged(ctx, sources, build, reporter, installed, apply); err != nil {
			if ctx.Err() != nil {
				return err
			}
			failed(err)
		}
		reporter.Note("waiting for changes; press Ctrl-C to stop")
		if err := awaitChange(ctx, files, before); err != nil {
			return err
		}
	}
}

// awaitChange waits until the files differ from before, and have stayed the same for one polling
// interval.
func awaitChange(ctx context.Context, files []string, before map[string]string) error {
	last := before
	for wait.For(ctx, watchEvery) {
		now := fingerprint(files)
		changed := !maps.Equal(now, before)
		if changed && maps.Equal(now, last) {
			return nil
		}
		last = now
	}
	return context.Cause(ctx)
}

func applyChanged(ctx context.Context, sources []Source, build Build, reporter status.Reporter, installed map[string]string, apply func(Binaries) error) error {
	all, err := Open(ctx, sources, build, reporter)
	if err != nil {
		return err
	}
	defer all.Close()
	changed := xslices.Filter(all, func(b *Binary) bool { return installed[b.Name] != b.Digest })
	if len(changed) == 0 {
		return nil
	}
	err = apply(changed)
	for _, b := range changed {
		installed[b.Name] = b.Digest
		if err != nil {
			delete(installed, b.Name) // only some nodes may have this build, so reinstall next time
		}
	}
	return err
}

// listInputs is a "go list" template that prints the source files in the main module and in locally
// replaced modules. It also prints their directories, so that new files are detected.
const listInputs = `{{with .Module}}{{if or .Main (and .Replace (not .Replace.Version))}}{{println $.Dir}}
{{- range $.GoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range $.CgoFiles}}{{$.Dir}}/{{println .}}{{end}}
{{- range $.CFiles}}{{$.Dir}}/{{println .}}{{end}}{{range $.HFiles}}{{$.Dir}}/{{println .}}{{end}}
{{- range $.SFiles}}{{$.Dir}}/{{println .}}{{end}}{{range $.EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}{{end}}`

// inputs returns the files that the sources are built from.
func (b Build) inputs(ctx context.Context, sources []Source) (files []string) {
	for _, s := range sources {
		files = append(files, s.Path)
		if !s.IsPackage() {
			continue
		}
		// Ignore errors here, because the build that follows reports them.
		graph, _ := graphOf(s.Name)
		gomod, _ := Build{Arch: b.Arch}.goCommand(ctx, s.Path, nodeimage.Graph{}, "env", "GOMOD")
		out, _ := b.goCommand(ctx, s.Path, graph, "list", "-e", "-deps", "-f", listInputs, ".")
		files = append(files, strings.Split(string(gomod)+string(out), "\n")...)
	}
	slices.Sort(files)
	return slices.Compact(files)
}

func fingerprint(files []string) map[string]string {
	all := map[string]string{}
	for _, name := range files {
		if info, err := os.Stat(name); err == nil {
			all[name] = fmt.Sprint(info.Size(), info.ModTime().UnixNano())
		}
	}
	return all
}
