package e2erun

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// MergeOptions configures Merge.
type MergeOptions struct {
	// Shards holds the report directory, or the report.json, of each shard, in any order.
	Shards []string
	// Dir is the directory of the merged report. It must be missing or empty.
	Dir string
	// Expectations, if set, replaces the known failures that the shards were run with.
	Expectations expect.Table
}

// shardReport is the report of a shard, and the directory that holds it.
type shardReport struct {
	*report.Report
	dir string
}

// Merge combines the reports of all shards of a run, and writes the result with its evidence. It
// writes nothing unless every shard of one plan is present exactly once.
func Merge(opt MergeOptions) (*report.Report, error) {
	shards, err := loadShards(opt.Shards)
	if err != nil {
		return nil, err
	}
	if err := checkShards(shards); err != nil {
		return nil, err
	}
	merged := mergeShards(shards)
	if err := applyExpectations(merged, opt.Expectations); err != nil {
		return nil, err
	}
	if err := createEmptyDir(opt.Dir); err != nil {
		return nil, err
	}
	for _, s := range shards {
		if err := s.copyEvidence(filepath.Join(opt.Dir, s.subdir())); err != nil {
			return nil, err
		}
	}
	return merged, writeReports(opt.Dir, merged)
}

// loadShards returns the reports in the order of their shards.
func loadShards(paths []string) ([]shardReport, error) {
	var shards []shardReport
	for _, path := range paths {
		r, dir, err := report.Load(path)
		if err != nil {
			return nil, usageError(err, "pass the report directory of each shard")
		}
		if r.Shard == nil {
			return nil, usageError(fmt.Errorf("%s is not the report of a shard", path),
				"pass only the reports of runs with --shard")
		}
		shards = append(shards, shardReport{r, dir})
	}
	slices.SortStableFunc(shards, func(a, b shardReport) int { return cmp.Compare(a.Shard.Index, b.Shard.Index) })
	return shards, nil
}

func checkShards(shards []shardReport) error {
	const sameFlags = "run every shard with the same kluster version and flags"
	first := shards[0]
	dirs := map[int]string{}
	var clusters []report.Cluster
	for _, s := range shards {
		if s.Shard.Count != first.Shard.Count || s.Shard.Plan != first.Shard.Plan {
			return usageError(fmt.Errorf("shard %s in %s is from another plan than shard %s in %s",
				s.Shard, s.dir, first.Shard, first.dir), sameFlags)
		}
		if other, ok := dirs[s.Shard.Index]; ok {
			return usageError(fmt.Errorf("shard %s is repeated, in %s and %s", s.Shard, other, s.dir),
				"pass each shard once")
		}
		dirs[s.Shard.Index] = s.dir
		if len(clusters) == 0 {
			clusters = s.Clusters
		}
		if want, got := runtimeNames(clusters), runtimeNames(s.Clusters); got != "" && got != want {
			return usageError(fmt.Errorf("shard %s in %s ran on %s, but others ran on %s", s.Shard, s.dir, got, want),
				sameFlags)
		}
	}
	return checkComplete(dirs, *first.Shard)
}

func runtimeNames(clusters []report.Cluster) string {
	return strings.Join(slices.Sorted(slices.Values(expect.Runtimes(clusters))), " and ")
}

// checkComplete names the first shard that is not in dirs. The last argument is one that is.
func checkComplete(dirs map[int]string, present report.Shard) error {
	for index := 1; index <= present.Count; index++ {
		if _, ok := dirs[index]; ok {
			continue
		}
		shard := report.Shard{Index: index, Count: present.Count}
		hint := "pass its report, or run it with the flags of the other shards and --shard " + shard.String()
		if command, found := strings.CutPrefix(present.Command, "kluster e2e run"); found {
			hint = "pass its report, or run it: kluster e2e run --shard " + shard.String() + encode.TerminalLine(command)
		}
		return usageError(fmt.Errorf("shard %s is missing: got %d of %d reports", shard, len(dirs), present.Count), hint)
	}
	return nil
}

// subdir is where the merged report has the shard's evidence.
func (s shardReport) subdir() string { return "shard-" + strconv.Itoa(s.Shard.Index) }

func mergeShards(shards []shardReport) *report.Report {
	var parts []runner.Part
	given := map[string]report.Spec{}
	for _, s := range shards {
		parts = append(parts, runner.Part{Report: s.Report, Dir: s.subdir(), Cluster: "shard " + s.Shard.String()})
		for _, spec := range s.Specs {
			given[spec.Name] = spec
		}
	}
	merged := runner.Merge(parts)
	merged.Shard = nil
	merged.Procs = 0
	for _, s := range shards {
		merged.Procs = max(merged.Procs, s.Procs)
		merged.Notes = xslices.Distinct(slices.Concat(merged.Notes, s.Notes))
		merged.Shards = append(merged.Shards, report.ShardRun{Index: s.Shard.Index, Started: s.Started, Ended: s.Ended, Summary: s.Summarize()})
	}
	for i, spec := range merged.Specs { // runner.Merge knows only what follows from the attempts
		whole := given[spec.Name]
		whole.Attempts = spec.Attempts
		merged.Specs[i] = whole
	}
	return merged
}

// applyExpectations replaces the known failures that a report was judged by, unless all is nil.
func applyExpectations(r *report.Report, all expect.Table) error {
	if all == nil {
		return nil
	}
	suite, err := plan.Load().Find(r.Suite)
	if err != nil {
		suite = plan.Suite{Program: plan.Package} // its directory need not exist on this host
	}
	known, err := listsFor(suite, all)
	if err != nil {
		return err
	}
	if err := known.CheckUse(r.Versions(), expect.Runtimes(r.Clusters)); err != nil {
		return err
	}
	r.Unexpect()
	known.Apply(r)
	return nil
}

func createEmptyDir(dir string) error {
	const hint = "choose another directory with --report-dir"
	if entries, _ := os.ReadDir(dir); len(entries) > 0 { // MkdirAll reports the errors
		return usageError(fmt.Errorf("report directory %s is not empty", dir), hint)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return usageError(fmt.Errorf("report directory: %w", err), hint)
	}
	return nil
}

// copyEvidence copies the evidence of the shard's failed specs. A CI job may have kept only the
// report, so missing evidence is not an error.
func (s shardReport) copyEvidence(to string) error {
	root, err := os.OpenRoot(s.dir) // a report may come from anywhere, and must not name other files
	if err != nil {
		return fmt.Errorf("copying the evidence of shard %s: %w", s.Shard, err)
	}
	defer root.Close()
	for _, dir := range s.evidenceDirs() {
		from, err := fs.Sub(root.FS(), dir)
		if err == nil {
			err = os.CopyFS(filepath.Join(to, dir), from)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("copying the evidence of shard %s: %w", s.Shard, err)
		}
	}
	return nil
}

func (s shardReport) evidenceDirs() []string {
	var dirs []string
	for _, spec := range s.Specs {
		for _, a := range spec.Attempts {
			if a.Evidence != "" && !slices.Contains(dirs, a.Evidence) {
				dirs = append(dirs, a.Evidence)
			}
		}
	}
	return dirs
}
