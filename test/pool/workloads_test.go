package pool_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/ordinary"
)

// poolOf returns a pool whose clusters have the rows.
func poolOf(ctx context.Context, rows []ordinary.Row, flags ...string) (*commandPool, *ordinary.Set) {
	GinkgoHelper()
	k := harness.New()
	set := ordinary.New(ctx, k, rows)
	p := newCommandPool(k)
	p.flags = append(set.Flags(), flags...)
	return p, set
}

// holder is a test that has a lease.
type holder struct {
	*harness.Cluster
	set    *ordinary.Set
	random *rand.Rand
}

// randomTest is something that a holder does.
type randomTest struct {
	name string
	// weight is its share of 20 leases.
	weight int
	// on selects the rows from which do gets up to three. It is nil if do needs none.
	on func(ordinary.Row) bool
	do func(context.Context, holder, []ordinary.Row)
}

const onlyReads = "only reads"

func hasVolumeData(r ordinary.Row) bool { return r.Data > ordinary.InContainer }
func hasLooseData(r ordinary.Row) bool  { return r.Data == ordinary.InContainer }
func canRestart(r ordinary.Row) bool    { return r.IsServer() && !hasLooseData(r) }
func canScale(r ordinary.Row) bool      { return r.IsScalable() && !hasLooseData(r) }

var randomTests = []randomTest{
	{name: onlyReads, weight: 2, do: readRows},
	{name: "fills caches", weight: 2, on: func(r ordinary.Row) bool { return r.Caches }, do: cacheRows},
	{name: "writes to volumes", weight: 3, on: hasVolumeData, do: writeRows},
	{name: "deletes pods", weight: 3, on: canRestart, do: deletePods},
	{name: "crashes containers", weight: 2, on: canRestart, do: crashRows},
	{name: "scales", weight: 1, on: canScale, do: scaleRows},
	{name: "edits a ConfigMap", weight: 1, do: editConfigMap},
	{name: "adds objects", weight: 1, do: addObjects},
	// No reset can undo these, and a new cluster takes about a minute.
	{name: "writes outside volumes", weight: 2, on: hasLooseData, do: writeRows},
	{name: "deletes pods with data outside volumes", weight: 1, on: hasLooseData, do: deletePods},
	{name: "crashes containers with data outside volumes", weight: 1, on: hasLooseData, do: crashRows},
	{name: "pushes a new :latest", weight: 1, do: pushLatest},
}

func readRows(ctx context.Context, h holder, _ []ordinary.Row) { h.set.Ask(ctx, h.Cluster) }

func writeRows(ctx context.Context, h holder, rows []ordinary.Row) {
	for _, row := range rows {
		row.Write(ctx, h.Cluster)
	}
}

func cacheRows(ctx context.Context, h holder, rows []ordinary.Row) {
	for _, row := range rows {
		row.Cache(ctx, h.Cluster)
	}
}

func deletePods(ctx context.Context, h holder, rows []ordinary.Row) {
	ordinary.DeletePods(ctx, h.Cluster, rows)
}

func crashRows(ctx context.Context, h holder, rows []ordinary.Row) {
	for _, row := range rows {
		if !slices.Contains(ordinary.Names(rows), row.Needs) { // otherwise it exits by itself
			row.Crash(ctx, h.Cluster)
		}
	}
}

func scaleRows(ctx context.Context, h holder, rows []ordinary.Row) {
	for _, row := range rows {
		row.Scale(ctx, h.Cluster, 2*h.random.IntN(2))
	}
}

// editConfigMap also replaces the pod, which reads the ConfigMap only when it starts.
func editConfigMap(ctx context.Context, h holder, _ []ordinary.Row) {
	row := ordinary.Get(ordinary.ConfigMap)
	patch := fmt.Appendf(nil, `{"data": {%q: "edited"}}`, ordinary.ConfigKey)
	configMaps := h.Client.CoreV1().ConfigMaps(row.Namespace())
	must(configMaps.Patch(ctx, ordinary.ConfigMap, types.MergePatchType, patch, metav1.PatchOptions{}))
	ordinary.DeletePods(ctx, h.Cluster, []ordinary.Row{row})
	Eventually(ctx, row.Ask).WithArguments(h.Cluster).WithTimeout(harness.PodTimeout).WithPolling(time.Second).
		Should(HaveSuffix("config=edited"))
}

func addObjects(ctx context.Context, h holder, _ []ordinary.Row) {
	dirty(ctx, h.Cluster)
	h.Deploy(ctx, "dirty", harness.Deployment("added", 1, harness.Idle(h.Image(ctx, "busybox"))))
}

func pushLatest(ctx context.Context, h holder, _ []ordinary.Row) {
	h.set.Push(ctx, fmt.Sprint("pushed-", h.random.Uint32()))
}

// deal returns count tests in random order. Every 20 of them have the exact weights.
func deal(random *rand.Rand, count int) []randomTest {
	var tests []randomTest
	for len(tests) < count {
		deck := xslices.FlatMap(randomTests, func(t randomTest) []randomTest {
			return slices.Repeat([]randomTest{t}, t.weight)
		})
		random.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		tests = append(tests, deck...)
	}
	return tests[:count]
}

// run runs a test, and returns its description.
func (h holder) run(ctx context.Context, test randomTest) string {
	if test.on == nil {
		test.do(ctx, h, nil)
		return test.name
	}
	rows := ordinary.Draw(h.random, xslices.Filter(h.set.Rows, test.on), 1+h.random.IntN(3))
	test.do(ctx, h, rows)
	return fmt.Sprint(test.name, " ", ordinary.Names(rows))
}

var replacement = regexp.MustCompile(`replacing cluster .*`)

var _ = Describe("A new cluster is the reference", func() {
	for _, runtime := range harness.Sample("runtimes", 1, []string{"containerd", "cri-o"}) {
		It("on "+runtime, func(ctx SpecContext) { compareWithNewCluster(ctx, runtime) }, SpecTimeout(2*time.Hour))
	}
})

func compareWithNewCluster(ctx SpecContext, runtime string) {
	leases := harness.Repetitions(5, 20)
	p, set := poolOf(ctx, ordinary.AllWithPublishing(), "--runtime", runtime)
	h := holder{set: set, random: harness.Random("tests")}
	h.Cluster, _ = p.lease(ctx)
	reference := set.Ask(ctx, h.Cluster)
	Expect(reference).To(Equal(set.Wanted()), "the answers of the new cluster")

	// One wrong lease must not hide the later ones.
	var replaced, problems []string
	DeferCleanup(func() {
		summary := fmt.Sprintf("%d of %d on %s", len(replaced), leases, runtime)
		AddReportEntry("Leases that replaced their cluster", summary+"\n"+strings.Join(replaced, "\n"))
	})
	for i, test := range deal(h.random, leases) {
		identity := identityOf(ctx, h.Cluster)
		title := fmt.Sprintf("lease %d, after a test that %s", i+1, h.run(ctx, test))
		reference["latest"] = set.Want(ordinary.Get("latest")) // a new cluster would pull the last push
		p.release(ctx)

		var r harness.Result
		h.Cluster, r = p.lease(ctx)
		answers := set.Ask(ctx, h.Cluster)

		GinkgoWriter.Printf("%s: %.1f s\n%s", title, r.Took.Seconds(), r.Stderr)
		if diff := cmp.Diff(reference, answers); diff != "" {
			problems = append(problems, fmt.Sprintf("%s: answers (-want +got):\n%s", title, diff))
			GinkgoWriter.Print(diff)
		}
		if identityOf(ctx, h.Cluster) == identity {
			continue
		}
		reason := replacement.FindString(r.Stderr)
		replaced = append(replaced, title+": "+reason)
		if reason == "" {
			problems = append(problems, title+": got a new cluster, want a reason on stderr")
		}
		if test.name == onlyReads {
			problems = append(problems, title+": got a new cluster, want the same one: "+reason)
		}
	}
	if len(problems) > 0 {
		Fail(strings.Join(problems, "\n"))
	}
}

var _ = Describe("A pool of ordinary workloads", func() {
	It("restores volumes and clears memory between leases, and keeps an untouched database that has none", func(ctx SpecContext) {
		p, set := poolOf(ctx, ordinary.Named("db-pvc", "db-no-volume", "log-emptydir", "in-memory"))
		// The second lease may do the reset itself, and the third one finds it done.
		for i := range 3 {
			c, r := p.lease(ctx)
			Expect(set.Ask(ctx, c)).To(Equal(set.Wanted()), "lease %d: %s", i+1, r.Stderr)
			Expect(r.Stderr).NotTo(ContainSubstring("replacing cluster"))
			if i > 0 {
				Expect(r.Stderr).To(MatchRegexp(`pod workloads/db-no-volume-\S+ keeps running`))
			}
			ordinary.Get("db-pvc").Write(ctx, c)
			ordinary.Get("in-memory").Cache(ctx, c)
			p.release(ctx)
			if i == 1 {
				p.awaitClean(ctx)
			}
		}
	}, SpecTimeout(10*time.Minute))

	It("runs the last push to the local registry", func(ctx SpecContext) {
		p, set := poolOf(ctx, ordinary.Named("latest"))
		p.lease(ctx)
		p.release(ctx)
		p.awaitClean(ctx) // the lease itself must notice the push

		set.Push(ctx, "pushed-again")
		c, r := p.lease(ctx)
		Expect(set.Ask(ctx, c)).To(Equal(set.Wanted()), r.Stderr)
		Expect(r.Stderr).To(MatchRegexp(`replacing cluster .*:latest`))

		By("keeping the cluster without another push")
		identity := identityOf(ctx, c)
		ordinary.DeletePods(ctx, c, set.Rows)
		p.release(ctx)
		c, r = p.lease(ctx)
		Expect(set.Ask(ctx, c)).To(Equal(set.Wanted()), r.Stderr)
		Expect(identityOf(ctx, c)).To(Equal(identity), r.Stderr)
	}, SpecTimeout(time.Hour))

	It("creates a new cluster in the background after every lease with --recreate", func(ctx SpecContext) {
		p, set := poolOf(ctx, ordinary.Named("db-emptydir"), "--recreate")
		c, _ := p.lease(ctx)
		identity := identityOf(ctx, c)
		set.Rows[0].Cache(ctx, c)
		p.release(ctx)
		p.awaitClean(ctx)

		requested := time.Now()
		c, r := p.lease(ctx)

		Expect(set.Ask(ctx, c)).To(Equal(set.Wanted()), r.Stderr)
		system := must(c.Client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{}))
		Expect(system.UID).NotTo(Equal(identity), "the lease should get a new cluster")
		Expect(system.CreationTimestamp.Time).To(BeTemporally("<", requested), "it should exist before the lease")
	}, SpecTimeout(10*time.Minute))
})
