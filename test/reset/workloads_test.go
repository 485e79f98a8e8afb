package reset_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/ordinary"
)

// disturbance is what a test does to some rows, and the reset that follows it.
type disturbance struct {
	name    string
	labels  Labels
	touches func(ordinary.Row) bool
	// do returns the flags of the reset.
	do       func(ctx context.Context, t *table, touched []ordinary.Row) []string
	wantCode int
}

const keepPods = "--restart-pods=false"

// restartedAnyway reports whether a reset may restart a row that the test has not touched itself.
func restartedAnyway(row ordinary.Row, touched []ordinary.Row, flags []string) bool {
	if !slices.Contains(flags, keepPods) {
		return row.Data != ordinary.InContainer
	}
	return row.KeepsWriting || slices.Contains(ordinary.Names(touched), row.Needs)
}

func isAnyOf(names ...string) func(ordinary.Row) bool {
	return func(r ordinary.Row) bool { return slices.Contains(names, r.Name) }
}

func deletePods(ctx context.Context, t *table, touched []ordinary.Row) []string {
	ordinary.DeletePods(ctx, t.Cluster, touched)
	return nil
}

var disturbances = []disturbance{
	{
		name:    "only reads, without restarts",
		touches: isAnyOf(),
		do:      func(context.Context, *table, []ordinary.Row) []string { return []string{keepPods} }, // every round asks all rows
	},
	{
		name:    "filled caches",
		touches: func(r ordinary.Row) bool { return r.Caches },
		do: func(ctx context.Context, t *table, touched []ordinary.Row) []string {
			for _, row := range touched {
				row.Cache(ctx, t.Cluster)
			}
			return nil
		},
	},
	{
		name:    "deleted pods without data",
		touches: func(r ordinary.Row) bool { return r.Data == ordinary.NoData },
		do:      deletePods,
	},
	{
		name:    "deleted pods with data in volumes",
		labels:  harness.Change,
		touches: func(r ordinary.Row) bool { return r.Data > ordinary.InContainer },
		do:      deletePods,
	},
	{
		name:    "crashed containers",
		touches: isAnyOf("db-emptydir", "db-fsgroup", "init-clone", "slow-start", "standby"),
		do: func(ctx context.Context, t *table, touched []ordinary.Row) []string {
			for _, row := range touched {
				row.Crash(ctx, t.Cluster)
			}
			return nil
		},
	},
	{
		name:    "writes to volumes",
		touches: func(r ordinary.Row) bool { return r.Data > ordinary.InContainer },
		do: func(ctx context.Context, t *table, touched []ordinary.Row) []string {
			for _, row := range touched {
				row.Write(ctx, t.Cluster)
			}
			return nil
		},
	},
	{
		name:     "deleted pods with data outside volumes",
		touches:  func(r ordinary.Row) bool { return r.Data == ordinary.InContainer },
		do:       deletePods,
		wantCode: 3,
	},
	{
		name:    "a new build, with --load",
		touches: ordinary.Row.IsRebuilt,
		do: func(_ context.Context, t *table, _ []ordinary.Row) []string {
			return []string{"--load", t.set.Rebuild("second")}
		},
	},
}

// table is a cluster that has the rows.
type table struct {
	*subject
	set *ordinary.Set
}

// lostFiles is an item of the same field of "kluster reset -o json".
type lostFiles struct {
	Pod, Container string
	Files          []string
}

// outcome is what a reset did to the rows.
type outcome struct {
	reset harness.Result
	lost  []lostFiles
	// answers, pods and mustKeep are by row. pods holds the names at the checkpoint.
	answers  map[string]string
	pods     map[string][]string
	mustKeep map[string]bool
	// before and after hold the IDs of the running containers, by pod.
	before, after map[string]string
}

// repair installs the rows again that an earlier round has damaged, so that each round is judged by itself.
func (t *table) repair(ctx context.Context) {
	GinkgoHelper()
	answers := t.set.Ask(ctx, t.Cluster)
	if maps.Equal(answers, t.set.Wanted()) {
		return
	}
	damaged := xslices.Filter(t.set.Rows, func(r ordinary.Row) bool { return answers[r.Name] != t.set.Want(r) })
	By(fmt.Sprint("installing again: ", ordinary.Names(damaged)))
	t.set.Reinstall(ctx, t.Cluster, damaged)
	t.run(ctx, "checkpoint")
}

// undergo judges nothing about the reset, because a row that fails it must not hide the others.
func (t *table) undergo(ctx context.Context, d disturbance) outcome {
	GinkgoHelper()
	o := outcome{before: t.containers(ctx), pods: map[string][]string{}, mustKeep: map[string]bool{}}
	for _, row := range xslices.Filter(t.set.Rows, ordinary.Row.IsServer) {
		for _, pod := range row.Pods(ctx, t.Cluster) {
			o.pods[row.Name] = append(o.pods[row.Name], pod.Name)
		}
	}
	touched := xslices.Filter(t.set.Rows, d.touches)
	flags := d.do(ctx, t, touched)
	for _, row := range t.set.Rows {
		o.mustKeep[row.Name] = !d.touches(row) && !restartedAnyway(row, touched, flags)
	}

	args := []string{"reset", "--cluster", t.Name, "-o", "json", "--timeout", "5m"}
	o.reset = t.Run(ctx, append(args, flags...)...)
	o.answers = t.set.Ask(ctx, t.Cluster)
	o.after = t.containers(ctx)
	AddReportEntry("kluster reset", o.reset.Took.Round(100*time.Millisecond).String())
	GinkgoWriter.Print(o.reset.Stderr)
	if o.reset.Stdout != "" {
		var printed struct{ LostFiles []lostFiles }
		Expect(json.Unmarshal([]byte(o.reset.Stdout), &printed)).To(Succeed(), o.reset.String())
		o.lost = printed.LostFiles
	}
	return o
}

// filesLostBy returns the files that the reset has named for a row, and checks that its error has them.
func (o outcome) filesLostBy(row ordinary.Row) []string {
	GinkgoHelper()
	var files []string
	for _, pod := range o.pods[row.Name] {
		for _, lost := range o.lost {
			if lost.Pod == row.Namespace()+"/"+pod {
				Expect(o.reset.Stderr).To(ContainSubstring("pod %s lost ", lost.Pod))
				files = append(files, lost.Files...)
			}
		}
	}
	return files
}

func (o outcome) judge(set *ordinary.Set, row ordinary.Row) {
	GinkgoHelper()
	lost := o.filesLostBy(row)
	if row.Data == ordinary.InContainer && !o.mustKeep[row.Name] && len(lost) > 0 {
		Expect(o.answers[row.Name]).To(Equal(set.Unseeded(row)), "the answer of a pod that has lost its files")
	} else {
		Expect(o.answers[row.Name]).To(Equal(set.Want(row)), "the first answer")
	}
	for _, file := range lost {
		Expect(file).To(BeElementOf(row.LooseFiles), "the reset names a file that holds no data")
	}
	if !o.mustKeep[row.Name] {
		return
	}
	for _, pod := range o.pods[row.Name] {
		Expect(o.before).To(HaveKey(pod), "the containers before the test")
		Expect(o.after[pod]).To(Equal(o.before[pod]), "the container of an untouched pod")
	}
	Expect(lost).To(BeEmpty(), "the lost files of an untouched pod")
}

var _ = Describe("The workload table", Ordered, ContinueOnFailure, func() {
	rows := ordinary.AllWithPublishing()
	t := &table{}
	BeforeAll(func(ctx SpecContext) {
		t.set = ordinary.New(ctx, harness.New(), rows)
		t.subject = create(ctx, t.set.Flags()...)
		Expect(t.set.Ask(ctx, t.Cluster)).To(Equal(t.set.Wanted()), "the answers of the new cluster")
		t.run(ctx, "checkpoint")
	}, mayBuild)

	for _, d := range disturbances {
		Context("after "+d.name+":", d.labels, func() {
			var o outcome
			BeforeAll(func(ctx SpecContext) {
				t.repair(ctx)
				o = t.undergo(ctx, d)
			}, NodeTimeout(2*harness.CreateTimeout))

			It("the reset's status is true", func() { Expect(o.reset.Code).To(Equal(d.wantCode), o.reset.String()) })
			It("its first path is enough", func() { Expect(o.reset.Stdout).NotTo(ContainSubstring("path was not enough")) })
			for _, row := range rows {
				It(row.Name, func() { o.judge(t.set, row) })
			}
		})
	}
})
