package crashes_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// plan describes a command to crash. In its command lines, C stands for the cluster name and DIR
// for a temporary directory.
type plan struct {
	run string
	// before lists the setup commands. The first one creates the cluster.
	before []string
	other  string
	// reusable is set if the command keeps the cluster's nodes and versions, so that consecutive
	// cases can share a cluster.
	reusable bool
}

const (
	one      = "create --name C"
	two      = one + " --workers 1"
	start    = "start C --timeout 3m"
	addition = "node add --cluster C"
)

var plans = map[string]plan{
	"create":                 {two, nil, "stop C", false},
	"restore":                {one + " --from DIR/s.kluster", []string{one, "snapshot save s --cluster C --to DIR/s.kluster", "delete C"}, "stop C", false},
	"save":                   {"snapshot save C --cluster C", []string{one}, addition, true},
	"add a worker":           {addition, []string{one}, start, false},
	"add a control plane":    {addition + " --role control-plane", []string{one}, start, false},
	"remove a worker":        {"node remove C-worker-1 --cluster C", []string{two}, start, false},
	"remove a control plane": {"node remove C-control-plane-3 --cluster C", []string{one + " --nodes 3"}, start, false},
	"swap":                   {"runtime swap --cluster C --node worker-1 --to cri-o", []string{two}, start, false},
	"upgrade":                {"upgrade --cluster C --to " + newVersion, []string{two + " --kubernetes-version " + oldVersion}, start, false},
	"stop":                   {"stop C", []string{one}, start, true},
	"start":                  {start, []string{one, "stop C"}, "stop C", true},
	"restart":                {"restart C", []string{one}, start, true},
	"reboot":                 {"node reboot C-worker-1", []string{two}, start, true},
	"pause":                  {"pause C", []string{one}, start, true},
	"resume":                 {"resume C", []string{one, "pause C"}, "stop C", true},
	"reset":                  {"reset --cluster C --hard", []string{two}, start, true},
	"renew":                  {"certs renew --cluster C", []string{two}, start, true},
}

// trial is one cluster on which a plan runs.
type trial struct {
	*harness.Kluster
	name, dir string
}

// prepare runs the setup commands. It creates a cluster unless t already has one.
func (p plan) prepare(ctx context.Context, t *trial) *trial {
	GinkgoHelper()
	setup := p.before
	if t == nil {
		t = &trial{harness.New(), harness.Name("crash"), GinkgoT().TempDir()}
		DeferCleanup(t.Delete, t.name)
	} else {
		setup = setup[1:]
	}
	for _, line := range setup {
		t.Must(ctx, t.args(line)...)
	}
	return t
}

func (t *trial) args(line string) []string {
	return strings.Fields(strings.NewReplacer("DIR", t.dir, "C", t.name).Replace(line))
}

func (p plan) steps(ctx context.Context) []string {
	GinkgoHelper()
	t := p.prepare(ctx, nil)
	file := filepath.Join(GinkgoT().TempDir(), "steps")
	t.Recording(file).Must(ctx, t.args(p.run)...)
	t.finish(ctx)
	return recordedSteps(file)
}

// recordedSteps sorts the steps, because parallel ones start in any order and a seed must draw the same.
func recordedSteps(file string) []string {
	GinkgoHelper()
	steps := strings.Split(strings.TrimSpace(string(must(os.ReadFile(file)))), "\n")
	slices.Sort(steps)
	return slices.Compact(steps)
}

// follow runs the next command after a crash. That command must either succeed or fail with a hint.
func (t *trial) follow(ctx context.Context, line string, recovers bool) {
	GinkgoHelper()
	r := t.Run(ctx, t.args(line)...)
	if r.Code != 0 {
		Expect(r.Code).To(BeElementOf(2, 4), r.String())
		Expect(r.Stderr).To(ContainSubstring("hint: "), r.String())
		AddReportEntry("refused", r.String())
	}
	expectNoContainer(ctx, t.name+"-lock")
	Expect(filepath.Glob(filepath.Join(t.dir, ".*"))).To(BeEmpty())
	if r.Code == 0 && recovers {
		Expect(t.Must(ctx, t.args(start)...).Stderr).NotTo(ContainSubstring("did not finish"))
		Expect(t.Must(ctx, t.args("kubectl --cluster C -- get nodes")...).Stdout).NotTo(MatchRegexp("NotReady|SchedulingDisabled"))
	}
}

func expectNoContainer(ctx context.Context, name string) {
	GinkgoHelper()
	named := container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("name", name))}
	Expect(must(harness.NewEngine(ctx)).API.ContainerList(ctx, named)).To(BeEmpty())
}

func (t *trial) finish(ctx context.Context) {
	GinkgoHelper()
	t.Must(ctx, "delete", t.name)
	t.deleteSnapshot(ctx)
	Expect(must(harness.NewEngine(ctx)).Leftovers(ctx, t.name)).To(BeEmpty())
}

func (t *trial) deleteSnapshot(ctx context.Context) {
	GinkgoHelper()
	if slices.Contains(t.Must(ctx, "snapshot", "list", "-o", "name").Lines(), t.name) {
		t.Must(ctx, "snapshot", "delete", t.name)
	}
}

// crash is a case of the matrix: where and how a command ends, and the command that follows it.
type crash struct {
	step   string
	killed bool
	next   string
}

func (p plan) crashes(ctx context.Context) []crash {
	GinkgoHelper()
	var all []crash
	for _, step := range p.steps(ctx) {
		for _, next := range []string{p.run, p.other, "delete C"} {
			all = append(all, crash{step: step, next: next}, crash{step: step, killed: true, next: next})
		}
	}
	return all
}

// The unit tests run the whole matrix on a fake engine, so one real case of each command is enough.
var _ = Describe("A command that crashes before a step recovers or refuses:", func() {
	for _, name := range slices.Sorted(maps.Keys(plans)) {
		It(name, harness.ChangeIf(name == "add a worker"), func(ctx SpecContext) {
			p := plans[name]
			var kept *trial
			for _, c := range harness.Sample(name, 1, p.crashes(ctx)) {
				By(fmt.Sprintf("%+v", c))
				t := p.prepare(ctx, kept)
				p.crash(ctx, t, c.step, c.killed, c.next)
				kept = p.keepOrFinish(ctx, t)
			}
			if kept != nil {
				kept.finish(ctx)
			}
		})
	}
})

func (p plan) crash(ctx context.Context, t *trial, step string, killed bool, next string) {
	GinkgoHelper()
	if killed {
		r := t.KilledAt(step).Run(ctx, t.args(p.run)...)
		Expect(r.Code).To(Equal(-1), "%s", r)
	} else { // an interrupted command still succeeds if it is too late to roll back
		r := t.InterruptedAt(step).Run(ctx, t.args(p.run)...)
		Expect(r.Code).To(BeElementOf(0, 130), "%s", r)
	}
	t.follow(ctx, next, next == p.run)
	if strings.HasPrefix(p.run, "snapshot") { // helper container names do not include the cluster name
		expectNoContainer(ctx, "kluster-helper-")
	}
}

// keepOrFinish returns t if the next case can use its cluster. Otherwise it deletes the cluster and
// returns nil.
func (p plan) keepOrFinish(ctx context.Context, t *trial) *trial {
	GinkgoHelper()
	if p.reusable && t.Run(ctx, t.args(start)...).Code == 0 {
		t.deleteSnapshot(ctx)
		return t
	}
	t.finish(ctx)
	return nil
}
