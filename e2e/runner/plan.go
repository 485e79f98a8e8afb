package runner

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Program is a compiled Ginkgo suite.
type Program struct {
	Path   string   // test binary, ending in ".test"; Path, Ginkgo and WorkDir must be absolute
	Ginkgo string   // Ginkgo CLI, required for parallel runs
	Args   []string // extra arguments, such as "--provider=skeleton"
	Env    []string // extra environment variables, as "K=V"
	// WorkDir is the binary's working directory, like the package directory under "go test". Empty
	// means a temporary directory.
	WorkDir string
	// Tagged means that the specs have tags in their names, such as "[Serial]", in place of labels
	// and of Ginkgo's Serial decorator. The runner then evaluates label filters itself.
	Tagged bool
	// PollsProgress means that the binary's Ginkgo can report the specs that have been running for long.
	PollsProgress bool
	// Remote, if not nil, is the machine that has Path and Ginkgo. Env and WorkDir must then be empty.
	Remote Remote
}

// Plan lists the specs that a suite would run.
type Plan struct {
	// Description is the suite description. Ginkgo matches --focus and --skip against this
	// description followed by the spec name.
	Description string `json:"description"`
	Specs       []Spec `json:"specs"`
	// All lists every spec in the binary, including those that the filter excludes. It is set by
	// MakePlan and is not persisted.
	All []string `json:"-"`
	// AllLabels holds the labels of each spec in All.
	AllLabels [][]string `json:"-"`
}

// Spec is a planned spec.
type Spec struct {
	// Name is unique in the plan. SharedName is Ginkgo's name for the spec, if other specs have that too.
	Name       string   `json:"name"`
	SharedName string   `json:"sharedName,omitempty"`
	Labels     []string `json:"labels,omitempty"`
	// Serial specs run one at a time, after all others.
	Serial bool `json:"serial,omitempty"`
	// Group identifies specs that must run together and in order. Most specs have no group. Older
	// Ginkgo versions do not report Ordered containers.
	Group string `json:"group,omitempty"`
}

// Names returns the spec names in order.
func (p Plan) Names() []string {
	names := make([]string, len(p.Specs))
	for i, s := range p.Specs {
		names[i] = s.Name
	}
	return names
}

// where returns the part of the plan for which keep is true.
func (p Plan) where(keep func(Spec) bool) Plan {
	return Plan{Description: p.Description, Specs: xslices.Filter(p.Specs, keep)}
}

// usefulProcs caps procs at the number of parallel specs. It returns at least 1.
func (p Plan) usefulProcs(procs int) int {
	parallel := xslices.Filter(p.Specs, func(s Spec) bool { return !s.Serial })
	return max(1, min(procs, len(parallel)))
}

// noSpec matches nothing. Without any --focus or --skip, e2e.test up to v1.30 skips the Flaky and Feature specs.
const noSpec = `$.`

// MakePlan dry-runs the suite to list the specs that f selects. It needs no cluster.
func MakePlan(ctx context.Context, p Program, f report.Filter) (Plan, error) {
	dir, err := os.MkdirTemp("", "kluster-e2e-")
	if err != nil {
		return Plan{}, fmt.Errorf("planning the suite: %w", err)
	}
	defer os.RemoveAll(dir)
	labels := f.Labels
	if p.Tagged {
		f.Labels = ""
		f.Skip = append(slices.Clone(f.Skip), noSpec)
	}
	var out bytes.Buffer
	args := p.serialCommand(dir, append(filterFlags(f), "--dry-run", "--no-color"))
	if err := p.runToEnd(ctx, args, dir, &out); err != nil {
		if ctx.Err() != nil {
			return Plan{}, context.Cause(ctx)
		}
		return Plan{}, failure.With(fmt.Errorf("planning the suite: %s: %w", filepath.Base(p.Path), err),
			failure.Output(out.String()))
	}
	r, err := readGinkgo(p.fetchReport(ctx, dir))
	if err != nil {
		return Plan{}, fmt.Errorf("planning the suite: %w", err)
	}
	if p.Tagged {
		if err := selectByTags(r.SpecReports, labels); err != nil {
			return Plan{}, fmt.Errorf("planning the suite: %w", err)
		}
	}
	return planOf(r), nil
}

// runToEnd runs a command that needs no cleanup if it is canceled.
func (p Program) runToEnd(ctx context.Context, args []string, dir string, output io.Writer) error {
	if p.Remote != nil {
		return p.Remote.Run(ctx, args, output)
	}
	cmd := host.InProcessGroup(exec.CommandContext(ctx, args[0], args[1:]...))
	cmd.Dir = cmp.Or(p.WorkDir, dir)
	cmd.Env = append(os.Environ(), p.Env...)
	cmd.Stdout = output
	cmd.Stderr = output
	return cmd.Run()
}

// planOf builds a plan from the report of a dry run.
func planOf(r types.Report) Plan {
	plan := Plan{Description: r.SuiteDescription}
	var selected []types.SpecReport
	for _, s := range r.SpecReports {
		if s.LeafNodeType != types.NodeTypeIt {
			continue
		}
		plan.All = append(plan.All, s.FullText())
		plan.AllLabels = append(plan.AllLabels, s.Labels())
		if s.State.Is(types.SpecStatePassed) {
			selected = append(selected, s)
		}
	}

	names := newNamer(xslices.Map(selected, types.SpecReport.FullText))
	for _, s := range selected {
		plan.Specs = append(plan.Specs, plannedSpec(s, names.name(s)))
	}
	return plan
}

func plannedSpec(s types.SpecReport, name string) Spec {
	// Also check the "Serial" label that Kubernetes sets, because older Ginkgo omits IsSerial.
	spec := Spec{Name: name, Labels: s.Labels(), Serial: s.IsSerial || slices.Contains(s.Labels(), "Serial")}
	if name != s.FullText() {
		spec.SharedName = s.FullText()
		spec.Group = spec.SharedName // a filter cannot select one without the others
	}
	if s.IsInOrderedContainer {
		// Ginkgo does not say which enclosing Describe is Ordered, so assume the outermost.
		spec.Group = s.ContainerHierarchyLocations[0].String()
	}
	return spec
}

// errNoReport means that Ginkgo wrote no usable report, typically because the test binary died.
var errNoReport = errors.New("no valid Ginkgo report")

// readGinkgo reads a Ginkgo JSON report that contains exactly one suite.
func readGinkgo(file string) (types.Report, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return types.Report{}, fmt.Errorf("%w: %w", errNoReport, err)
	}
	var reports []types.Report
	if err := json.Unmarshal(data, &reports); err != nil {
		return types.Report{}, fmt.Errorf("%w: %w", errNoReport, err)
	}
	if len(reports) != 1 {
		return types.Report{}, fmt.Errorf("%w: expected 1 suite, found %d", errNoReport, len(reports))
	}
	return reports[0], nil
}
