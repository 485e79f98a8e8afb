package runner

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// RunAll runs the shards of a suite concurrently, each on its own cluster, and returns a merged
// report with paths relative to dir.
func RunAll(ctx context.Context, dir string, parts []Options) (*report.Report, error) {
	if len(parts) == 1 && parts[0].Dir == dir {
		return Run(ctx, parts[0])
	}
	done := make([]Part, len(parts))
	errs := make([]error, len(parts))
	var group sync.WaitGroup
	for i, o := range parts {
		group.Go(func() {
			r, err := Run(ctx, o)
			if o.Finished != nil {
				o.Finished()
			}
			rel, relErr := filepath.Rel(dir, o.Dir)
			if err != nil {
				err = fmt.Errorf("on %s: %w", o.Cluster, err)
			}
			done[i], errs[i] = Part{Report: r, Dir: rel, Cluster: o.Cluster}, errors.Join(err, relErr)
		})
	}
	group.Wait()
	if !slices.ContainsFunc(done, func(p Part) bool { return p.Report != nil }) {
		return nil, errors.Join(errs...)
	}
	for i := range done {
		if done[i].Report == nil {
			done[i].Report = NotRun(parts[i], errs[i])
		}
	}
	r := Merge(done)
	return r, incomplete(r, errors.Join(errs...))
}

// NotRun returns the report for a run that did not start, with every spec marked as missing. Pass a
// nil cause if there were simply no specs to run.
func NotRun(o Options, cause error) *report.Report {
	now := time.Now()
	r := &report.Report{
		APIVersion: report.APIVersion, Kind: report.Kind, Suite: o.Suite, Seed: o.Seed, Filter: o.Filter,
		Started: now, Ended: now, Specs: newSpecs(o.Plan).all(),
	}
	if cause != nil {
		r.Interrupted = cause.Error()
	}
	return r
}

// Part is a report to be merged.
type Part struct {
	Report *report.Report
	Dir    string // report directory, relative to the merged report's directory
	// Cluster is the cluster name, used to prefix incident messages. It is empty if the run used only
	// one cluster.
	Cluster string
}

// Merge combines one or more reports of the same suite. A spec that appears in several reports
// keeps all of its attempts, and its state is derived from them.
func Merge(parts []Part) *report.Report {
	merged := *parts[0].Report
	merged.Procs, merged.Resumed = 0, 0
	merged.Clusters, merged.Parts, merged.Incidents = nil, nil, nil
	specs := newSpecs(Plan{})
	var interrupted []string
	for _, part := range parts {
		r := part.Report
		if r.Started.Before(merged.Started) {
			merged.Started = r.Started
		}
		if r.Ended.After(merged.Ended) {
			merged.Ended = r.Ended
		}
		merged.Procs += r.Procs
		merged.Resumed = max(merged.Resumed, r.Resumed)
		for _, i := range r.Incidents {
			if part.Cluster != "" {
				i.Text = part.Cluster + ": " + i.Text
			}
			merged.Incidents = append(merged.Incidents, i)
		}
		interrupted = append(interrupted, r.Interrupted)
		merged.Clusters = addNew(merged.Clusters, r.Clusters)
		merged.Parts = addNew(merged.Parts, r.Parts)
		for _, s := range r.Specs {
			into := specs.spec(s.Name, s.Labels)
			into.NotRun = s.NotRun
			into.Attempts = append(into.Attempts, rebaseEvidence(s.Attempts, part.Dir)...)
		}
	}
	for _, s := range specs.list {
		slices.SortStableFunc(s.Attempts, func(a, b report.Attempt) int { return a.Started.Compare(b.Started) })
	}
	merged.Interrupted = strings.Join(xslices.Distinct(interrupted), "; ")
	merged.Specs = specs.all()
	merged.Sort()
	return &merged
}

// rebaseEvidence returns a copy of attempts with dir prepended to the evidence paths.
func rebaseEvidence(attempts []report.Attempt, dir string) []report.Attempt {
	out := slices.Clone(attempts)
	for i, a := range out {
		if a.Evidence != "" {
			out[i].Evidence = path.Join(filepath.ToSlash(dir), a.Evidence)
		}
	}
	return out
}

// addNew is like append, but skips duplicates. It compares all fields, so a cluster that was
// recreated with the same name but different settings is not a duplicate.
func addNew[T any](to, more []T) []T {
	for _, m := range more {
		if !slices.ContainsFunc(to, func(t T) bool { return reflect.DeepEqual(t, m) }) {
			to = append(to, m)
		}
	}
	return to
}
