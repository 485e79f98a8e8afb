// Package timings records spec durations. They are used to start the longest specs first, shard
// specs across clusters and estimate when a run will finish.
//
// This package is not an API: it changes without notice.
package timings

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/atomicwriter"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Table maps each spec name to the spec's most recent durations, in seconds.
type Table map[string][]float64

// keep is the number of durations stored per spec. It is large enough that outliers do not skew the
// median.
const keep = 9

// Builtin returns the timings that kluster ships for a Kubernetes version such as "v1.36.3". They
// are the same on every host.
func Builtin(kubernetes string) (Table, error) {
	t, err := builtin(configs.Timings(), kubernetes)
	if err != nil {
		return nil, err
	}
	for name, times := range maps.Clone(t) {
		t[plan.Renamed(name)] = times // also store it under the spec's name in newer Kubernetes versions
	}
	return t, nil
}

// For is like Builtin, but the measurements stored in dir take precedence.
func For(dir, kubernetes string) (Table, error) {
	base, err := Builtin(kubernetes)
	if err != nil {
		return nil, err
	}
	local, err := load(os.DirFS(dir), kubernetes+".json")
	if err != nil {
		return base, failure.With(fmt.Errorf("reading timings from %s: %w", dir, err),
			failure.Hint("delete the file; the next run recreates it"))
	}
	maps.Copy(base, local)
	return base, nil
}

// Update adds a run's durations to the timings stored in dir.
func Update(dir, kubernetes string, r *report.Report) error {
	name := kubernetes + ".json"
	local, err := load(os.DirFS(dir), name)
	if err != nil {
		local = Table{} // replace an unreadable file
	}
	local.Add(r)
	if len(local) == 0 {
		return nil
	}
	if err := local.write(filepath.Join(dir, name)); err != nil {
		return fmt.Errorf("writing timings: %w", err)
	}
	return nil
}

// Add records the durations of the passed attempts in r. It ignores failed attempts, because their
// durations are not representative.
func (t Table) Add(r *report.Report) {
	for _, s := range r.Specs {
		for _, a := range s.Attempts {
			if a.State != "passed" {
				continue
			}
			times := append(t[s.Name], math.Round(a.Seconds*100)/100)
			t[s.Name] = times[max(0, len(times)-keep):]
		}
	}
}

// Seconds returns the median duration of each spec.
func (t Table) Seconds() map[string]float64 {
	out := make(map[string]float64, len(t))
	for name, times := range t {
		if len(times) > 0 {
			out[name] = median(times)
		}
	}
	return out
}

func median(times []float64) float64 {
	sorted := slices.Sorted(slices.Values(times))
	half := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[half]
	}
	return (sorted[half-1] + sorted[half]) / 2
}

// write replaces the file atomically.
func (t Table) write(file string) error {
	data, err := json.MarshalIndent(t, "", " ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return atomicwriter.WriteFile(file, append(data, '\n'), 0o600)
}

// load reads a table. A missing file yields an empty table.
func load(files fs.FS, name string) (Table, error) {
	data, err := fs.ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return Table{}, nil
	}
	if err != nil {
		return nil, err
	}
	return parse(name, data)
}

func parse(name string, data []byte) (Table, error) {
	t := Table{}
	if err := json.Unmarshal(data, &t); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if t == nil { // the file contained "null"
		t = Table{}
	}
	for spec, times := range t {
		for _, s := range times {
			if s < 0 {
				return nil, fmt.Errorf("%s: %q has a negative duration (%g seconds)", name, spec, s)
			}
		}
	}
	return t, nil
}

// builtin returns the timings that kluster ships for a Kubernetes version. If it ships none, the
// nearest older version (or else the oldest) is used, since most specs are the same.
func builtin(files fs.FS, kubernetes string) (Table, error) {
	names, _ := fs.Glob(files, "v*.json") // the pattern is valid
	versions := xslices.Map(names, func(name string) string { return strings.TrimSuffix(name, ".json") })
	semver.Sort(versions)
	best := ""
	for _, v := range versions {
		if best == "" || semver.Compare(v, kubernetes) <= 0 {
			best = v
		}
	}
	return load(files, best+".json")
}
