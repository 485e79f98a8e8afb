package build

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// step runs a cached build step and returns its output directory. On a cache miss, it calls fill to
// populate the directory. b.jobs limits how many steps run at once.
func (j *job) step(ctx context.Context, name string, inputs any, fill func(dir string) error) (string, error) {
	dir, err := j.cache.Get(ctx, cache.OutputName(name, inputs), func(dir string) error {
		if err := j.jobs.Acquire(ctx, 1); err != nil {
			return err
		}
		defer j.jobs.Release(1)
		done := j.stepTimer.start(name)
		err := fill(dir)
		done(err)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("%s: %w", title(name), err)
	}
	j.stepTimer.end(name, 0)
	return dir, nil
}

func readJSON(file string, v any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return fmt.Errorf("parsing %s: %w", file, err)
	}
	return nil
}

func writeJSON(file string, v any) error { return os.WriteFile(file, encode.JSON(v), 0o644) }

// titles maps step name prefixes to the text shown to users.
var titles = []struct{ prefix, text string }{
	{"build-", "compiling %s"},
	{"test-", "compiling %s"},
	{"carried-", "unpacking %s"},
	{"kubeadm-", "listing kubeadm's default %s"},
	{"release-", "unpacking %s"},
	{"root-", "installing Debian packages (%s)"},
	{"layer-", "packing %s"},
	{"image-", "building image %s"},
	{"file-", "copying %s"},
	{"version-", "reading the version of %s"},
	{"store-", "preloading images for %s"},
}

func title(step string) string {
	for _, t := range titles {
		if rest, ok := strings.CutPrefix(step, t.prefix); ok {
			return fmt.Sprintf(t.text, rest)
		}
	}
	return step
}

// estimatesOf returns the default time estimate of each slow build step, keyed by step name.
func estimatesOf(r *nodeimage.Recipe) map[string]time.Duration {
	out := map[string]time.Duration{}
	maps.Copy(out, r.Steps)
	for _, g := range r.Graphs {
		if len(g.Packages) > 0 {
			out["build-"+g.Name] = g.Estimate
		}
	}
	for _, root := range r.Roots {
		out["root-"+root.Name] = root.Estimate
	}
	return out
}

func writeFile(name string, r io.Reader) (err error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	_, err = io.Copy(f, r)
	return err
}
