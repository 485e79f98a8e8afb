package e2erun

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/moby/sys/atomicwriter"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// RecordFile is the file in the report directory that stores a run's settings for --resume.
const RecordFile = "run.json"

// API version and kind of run.json.
const (
	recordVersion = "kluster.dev/v1alpha1"
	recordKind    = "E2ERun"
)

// Record holds a run's settings. It is saved as run.json before the first spec starts, so that an
// interrupted run can be resumed.
type Record struct {
	APIVersion string    `json:"apiVersion"`
	Kind       string    `json:"kind"`
	Begun      time.Time `json:"begun"`
	// Flags holds the command-line flags by name.
	Flags map[string][]string `json:"flags,omitempty"`
	// Args holds the arguments after "--".
	Args []string `json:"args,omitempty"`
	// Suite is the suite name, or the absolute path of its directory.
	Suite string `json:"suite"`
	// Filter is the filter that the user specified.
	Filter     report.Filter `json:"filter"`
	Kubernetes string        `json:"kubernetes,omitempty"`
	Seed       int64         `json:"seed"`
	// Shard is set if the run covers only one shard of the suite.
	Shard *report.Shard `json:"shard,omitempty"`
	// TestBinary is the value of --test-binary, as an absolute path or a full version.
	TestBinary string `json:"testBinary,omitempty"`
	// Outside counts the specs that Filter matches outside the suite.
	Outside *report.Outside `json:"outside,omitempty"`
	// Components holds the names and digests of the binaries given with --component.
	Components string `json:"components,omitempty"`
	// Clusters lists the clusters under test. It is empty if the suite creates its own.
	Clusters []recordedCluster `json:"clusters,omitempty"`
	// LeftOut lists the suite's specs that cannot run on kluster.
	LeftOut []report.Spec `json:"leftOut,omitempty"`
	// Sentinels names the selected specs that turn on a check, including those of other shards.
	Sentinels []string `json:"sentinels,omitempty"`
	// Parts says which specs run on which cluster.
	Parts []recordedPart `json:"parts,omitempty"`
}

// recordedCluster identifies a cluster in a Record.
type recordedCluster struct {
	Name string `json:"name"`
	// Kubeconfig lists the absolute paths of an external cluster's kubeconfig, and Context is the context in it.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	Context    string `json:"context,omitempty"`
	// Nodes is the node count per role, and Configuration is a digest of the cluster's
	// configuration. Both are set only for clusters that the run creates.
	Nodes         string `json:"nodes,omitempty"`
	Configuration string `json:"configuration,omitempty"`
	// CA is a digest of the cluster's CA certificate. If the run is killed, the digest identifies
	// the leftover cluster.
	CA string `json:"ca,omitempty"`
}

// recordedPart holds the specs of one test binary that run on one cluster.
type recordedPart struct {
	Program string      `json:"program,omitempty"` // the binary's report subdirectory, if any
	Cluster string      `json:"cluster,omitempty"`
	Dir     string      `json:"dir,omitempty"` // relative to the report directory
	Plan    runner.Plan `json:"plan"`
	// Exact selects the specs by name. It is set if the filter also matches specs outside this part.
	Exact bool `json:"exact,omitempty"`
}

func (p recordedPart) hasParallelSpecs() bool {
	return slices.ContainsFunc(p.Plan.Specs, func(s runner.Spec) bool { return !s.Serial })
}

// LoadRecord reads the run record in dir.
func LoadRecord(dir string) (*Record, error) {
	data, err := input.Report.ReadFile(filepath.Join(dir, RecordFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, usageError(fmt.Errorf("no run to resume in %s", dir),
			"point --report-dir at an interrupted run, or remove --resume to start a new one")
	}
	if err != nil {
		return nil, fmt.Errorf("reading saved run settings: %w", err)
	}
	x := &Record{}
	if err := json.Unmarshal(data, x); err != nil {
		return nil, fmt.Errorf("parsing saved run settings %s: %w", filepath.Join(dir, RecordFile), err)
	}
	if x.APIVersion != recordVersion || x.Kind != recordKind {
		return nil, usageError(fmt.Errorf("cannot resume the run in %s: run.json has unsupported format %s %s, expected %s %s", dir, x.Kind, x.APIVersion, recordKind, recordVersion),
			"resume the run with the kluster version that started it")
	}
	return x, nil
}

// write atomically writes the record to dir.
func (x *Record) write(dir string) error {
	x.APIVersion, x.Kind = recordVersion, recordKind
	data, err := json.MarshalIndent(x, "", " ")
	if err == nil {
		err = atomicwriter.WriteFile(filepath.Join(dir, RecordFile), append(data, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("saving run settings: %w", err)
	}
	return nil
}

// plan returns the specs planned for the named test binary, across all clusters.
func (x *Record) plan(name string) runner.Plan {
	var whole runner.Plan
	for _, p := range x.partsOf(name) {
		whole.Description = p.Plan.Description
		whole.Specs = append(whole.Specs, p.Plan.Specs...)
	}
	return whole
}

func (x *Record) partsOf(name string) []recordedPart {
	return xslices.Filter(x.Parts, func(p recordedPart) bool { return p.Program == name })
}

type setting struct{ name, value string }

// facts returns the run's settings in human-readable form. Unknown values are empty.
func (x *Record) facts() []setting {
	var names, contexts, nodes, configurations []string
	for _, c := range x.Clusters {
		contexts = append(contexts, c.Context)
		names, nodes, configurations = append(names, c.describe()), append(nodes, c.Nodes), append(configurations, short(c.Configuration))
	}
	shard := "none"
	if x.Shard != nil {
		shard = x.Shard.String()
	}
	return []setting{
		{"suite", x.Suite},
		{"--label-filter", quoteAll([]string{x.Filter.Labels})},
		{"--focus", quoteAll(x.Filter.Focus)},
		{"--skip", quoteAll(x.Filter.Skip)},
		{"--shard", shard},
		{"--test-binary", quoteAll([]string{x.TestBinary})},
		{"test arguments", quoteAll(x.Args)},
		{"--seed", strconv.FormatInt(x.Seed, 10)},
		{"cluster", strings.Join(names, ", ")},
		{"context", strings.Join(contexts, "")},
		{"nodes", strings.Join(slices.Compact(nodes), "; ")},
		{"Kubernetes", x.Kubernetes},
		{"--component", x.Components},
		{"configuration", strings.Join(slices.Compact(configurations), ", ")},
	}
}

func short(digest string) string { return digest[:min(len(digest), len("sha256:")+12)] }

// quoteAll quotes and joins the non-empty strings, or returns "none".
func quoteAll(texts []string) string {
	texts = xslices.Filter(texts, func(text string) bool { return text != "" })
	return cmp.Or(strings.Join(xslices.Map(texts, strconv.Quote), ", "), "none")
}

// describe returns a description of the cluster for messages.
func (c recordedCluster) describe() string {
	switch {
	case c.Kubeconfig != "":
		return "from kubeconfig " + c.Kubeconfig
	case c.Configuration != "":
		return c.Name + " (temporary)"
	default:
		return c.Name
	}
}

// recordOf returns a Record of the run's current settings. Settings that are not known yet are
// empty.
func recordOf(opt Options, kubernetes string, configurations map[*clusterconfig.Cluster]string, components component.Binaries) (*Record, error) {
	x := &Record{
		Begun: time.Now(), Flags: opt.Flags, Args: opt.Args, Suite: opt.Suite, Filter: opt.Filter,
		Kubernetes: kubernetes, Seed: opt.Seed, Shard: opt.Shard, Components: describeComponents(components),
		TestBinary: opt.TestBinary.String(),
	}
	var err error
	if strings.ContainsRune(x.Suite, filepath.Separator) || x.Suite == "." {
		if x.Suite, err = filepath.Abs(x.Suite); err != nil {
			return nil, fmt.Errorf("resolving path %s: %w", opt.Suite, err)
		}
	}
	switch {
	case len(opt.Create) > 0:
		x.Kubernetes = opt.Create[0].KubernetesVersion
		x.Clusters = clustersToCreate(opt, configurations)
	case opt.Kubeconfig != "":
		x.Clusters = []recordedCluster{{Name: externalName(opt.Target), Kubeconfig: AbsoluteKubeconfig(opt.Kubeconfig), Context: opt.Context}}
	case opt.Cluster != "":
		x.Clusters = []recordedCluster{{Name: opt.Cluster}}
	}
	return x, nil
}

// clustersToCreate describes the clusters that the run creates, for saving in run.json.
func clustersToCreate(opt Options, configurations map[*clusterconfig.Cluster]string) []recordedCluster {
	return xslices.Map(opt.Create, func(cfg *clusterconfig.Cluster) recordedCluster {
		if configurations[cfg] == "" {
			configurations[cfg] = digest(encode.JSON(cfg)) // computed once, before the node image is filled in
		}
		return recordedCluster{Name: cfg.Name, Nodes: nodesOf(cfg), Configuration: configurations[cfg]}
	})
}

func nodesOf(cfg *clusterconfig.Cluster) string {
	controlPlanes := controlPlanesOf(cfg)
	return status.Count(controlPlanes, "control plane") + " and " + status.Count(len(cfg.Nodes)-controlPlanes, "worker")
}

func digest(data []byte) string {
	if len(data) == 0 {
		return ""
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256(data))
}

// currentRecord is recordOf with the context that an external cluster's kubeconfig has selected.
func (r *run) currentRecord() (*Record, error) {
	x, err := recordOf(r.opt, r.version, r.configurations, r.components)
	if err != nil {
		return nil, err
	}
	if r.opt.Kubeconfig != "" && len(r.clusters) > 0 {
		x.Clusters[0].Context = r.clusters[0].context
	}
	return x, nil
}

// checkSameRun checks that a resumed run has the same settings as the recorded run.
func (r *run) checkSameRun(context.Context, status.Step) error {
	if r.record != nil && r.opt.Seed == 0 {
		r.opt.Seed = r.record.Seed
	}
	now, err := r.currentRecord() // call this for new runs too, to hash the configuration before Create modifies it
	if err != nil || r.record == nil {
		return err
	}
	was := r.record.facts()
	for i, is := range now.facts() {
		if is.value != was[i].value && is.value != "" && was[i].value != "" {
			return usageError(fmt.Errorf("the run in %s was started with %s %s, not %s", r.opt.Dir, is.name, was[i].value, is.value),
				"remove the conflicting flag, or start a new run with a different --report-dir")
		}
	}
	return nil
}

// finishIfComplete ends a resumed run early if no specs are left, and rebuilds the report from the
// saved results. This happens if kluster was killed just before writing the report.
func (r *run) finishIfComplete(context.Context, status.Step) error {
	if r.record == nil {
		return nil
	}
	r.recordSaved = true
	var parts []runner.Part
	for _, p := range r.record.Parts {
		dir := filepath.Join(r.opt.Dir, p.Dir)
		if runner.HasUnreadResults(dir) {
			return nil
		}
		rep, err := runner.Recorded(dir)
		if err != nil || rep == nil {
			return err
		}
		if s := rep.Summarize(); s.Missing > 0 || r.opt.RerunFailed > 0 && s.Failed > 0 {
			return nil
		}
		part := runner.Part{Report: rep, Dir: p.Dir}
		if len(r.record.Clusters) > 1 {
			part.Cluster = p.Cluster
		}
		parts = append(parts, part)
	}
	if len(parts) > 0 {
		r.runner.Reporter.Note("nothing to resume: all specs of the run in %s have finished", r.opt.Dir)
		r.report, r.ended = runner.Merge(parts), true
	}
	return nil
}

// assignSpecs splits the specs across the clusters and writes run.json. A resumed run keeps its
// original split, even if its clusters were recreated.
func (r *run) assignSpecs(context.Context, status.Step) error {
	r.opt.Seed = cmp.Or(r.opt.Seed, time.Now().Unix())
	x, err := r.currentRecord()
	if err != nil {
		return err
	}
	x.Sentinels = r.sentinels
	for i, t := range r.clusters {
		x.Clusters[i].CA = identityOf(r.opt, t)
	}
	if r.record != nil {
		x.Begun, x.Flags, x.Parts, x.LeftOut = r.record.Begun, r.record.Flags, r.record.Parts, r.record.LeftOut
		x.Shard = r.record.Shard
		x.Outside = r.record.Outside
	} else {
		x.Outside = r.outside
		x.Parts, x.LeftOut = r.split(), r.leftOut
	}
	r.record, r.recordSaved = x, true
	return x.write(r.opt.Dir)
}

// split divides each test binary's specs among the clusters.
func (r *run) split() []recordedPart {
	var parts []recordedPart
	for _, p := range r.binaries {
		if len(r.clusters) < 2 {
			part := recordedPart{Program: p.name, Dir: p.name, Plan: p.plan, Exact: r.opt.Shard != nil}
			for _, t := range r.clusters {
				part.Cluster = t.name
			}
			parts = append(parts, part)
			continue
		}
		plans := r.schedule.split(p.plan, len(r.clusters))
		for i, t := range r.clusters {
			dir := filepath.Join(p.name, t.name)
			if i == 0 && r.opt.Another != nil {
				dir = p.name // the user did not ask for several clusters, and expects the files here
			}
			parts = append(parts, recordedPart{Program: p.name, Cluster: t.name, Dir: dir, Plan: plans[i], Exact: true})
		}
	}
	return slices.DeleteFunc(parts, func(p recordedPart) bool { return len(p.Plan.Specs) == 0 })
}

// resumable wraps err with a hint on how to resume the run, unless the run has finished.
func resumable(opt Options, recordSaved bool, result *report.Report, err error) error {
	var incomplete *runner.IncompleteError
	switch {
	case err == nil, result != nil && !errors.As(err, &incomplete):
		return err // the run finished
	case !recordSaved, opt.Certification != nil, len(opt.Resumed) == 0, failure.Code(err) == failure.CodeUsage:
		return err
	}
	return failure.With(err, failure.Hint("resume the run: %s", shellescape.QuoteCommand(opt.Resumed)))
}
