package runtimes_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const breakageImage = "kluster.test/breakage:1"

// prepare gives a cluster what the rows of a migration need, and returns their Deployments.
func (m *made) prepare(ctx SpecContext, plan migration) []*appsv1.Deployment {
	GinkgoHelper()
	source, err := os.ReadFile("testdata/legacy/main.go")
	Expect(err).NotTo(HaveOccurred())
	image := shellImage(ctx, breakageImage)
	image.Volumes = map[string]struct{}{"/cachedata": {}}
	image.Files["legacy"], err = harness.Compile(ctx, GinkgoT().TempDir(), string(source))
	Expect(err).NotTo(HaveOccurred())
	m.loadImage(ctx, image)

	c := m.startCompany(ctx)
	m.configureNodes(ctx, c, plan.setup)
	m.pullSecret(ctx, c)
	for _, handler := range []string{"old", "own"} {
		class := &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: handler}, Handler: handler}
		_, err := m.Client.NodeV1().RuntimeClasses().Create(ctx, class, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
	}

	return xslices.Map(plan.rows, func(row breakage) *appsv1.Deployment {
		ref := breakageImage
		if row.image != nil {
			ref = row.image(c)
		}
		d := m.scriptIn(ref, row.name, cmp.Or(row.script, idle))
		if row.edit != nil {
			row.edit(&d.Spec.Template.Spec)
		}
		return d
	})
}

// working returns the names of the rows whose probes succeed.
func (m *made) working(ctx context.Context, rows []breakage) []string {
	var names []string
	for _, row := range rows {
		pods := m.Pods(ctx, m.ns, row.name)
		if len(pods) != 1 || !harness.PodReady(&pods[0]) || pods[0].Status.ContainerStatuses[0].RestartCount > 0 {
			continue
		}
		if m.PodExec(ctx, m.ns, pods[0].Name, "/busybox", "sh", "-c", cmp.Or(row.probe, "true")).Code == 0 {
			names = append(names, row.name)
		}
	}
	return names
}

func namesOf(rows []breakage) []string {
	return xslices.Map(rows, func(row breakage) string { return row.name })
}

// mentions returns all that a verdict says against each workload.
func mentions(result runtimeswap.Swapped) map[string]string {
	all := map[string]string{}
	for _, b := range result.Verdict.Broken {
		all[b.Name] += b.Cause + "; " + strings.Join(b.Changes, "; ")
	}
	for _, w := range result.Verdict.Warnings {
		all[w.Name] += w.Text
	}
	return all
}

func (plan migration) split() (breaking, healthy []breakage) {
	for _, row := range plan.rows {
		if row.breaks {
			breaking = append(breaking, row)
		} else {
			healthy = append(healthy, row)
		}
	}
	return breaking, healthy
}

var _ = Describe("The breakage table", ofVerdicts, func() {
	// What breaks on a new cluster changes only with the runtimes' versions.
	for _, plan := range harness.Sample("new clusters", 1, migrations) {
		It("agrees with a new cluster: "+plan.title, func(ctx SpecContext) {
			breaking, healthy := plan.split()
			m := create(ctx, "", "--runtime", plan.to.to, "--oci-runtime", cmp.Or(plan.to.oci, "runc"))
			for _, d := range m.prepare(ctx, plan) {
				_, err := m.Client.AppsV1().Deployments(m.ns).Create(ctx, d, metav1.CreateOptions{})
				Expect(err).NotTo(HaveOccurred())
			}
			Eventually(ctx, m.working).WithArguments(healthy).WithTimeout(2 * reach).Should(ConsistOf(namesOf(healthy)))
			Consistently(ctx, m.working).WithArguments(breaking).WithTimeout(reach / 2).WithPolling(time.Second).Should(BeEmpty())
		}, createLimit)
	}

	for _, plan := range migrations {
		It("agrees with a swap: "+plan.title, MustPassRepeatedly(harness.Repetitions(1, 3)), func(ctx SpecContext) {
			breaking, _ := plan.split()
			m := create(ctx, "", "--runtime", plan.from)
			m.deployRows(ctx, plan)
			r := m.Run(ctx, plan.to.swap(m.Name, "--all", "-o", "json")...)
			GinkgoWriter.Print(r.Stderr)
			Expect(r.Code).To(BeZero(), r.String())
			var nodes []runtimeswap.Swapped
			r.Decode(&nodes)

			said := mentions(nodes[0])
			Expect(slices.Collect(maps.Keys(said))).To(ConsistOf(namesOf(breaking)))
			for _, row := range breaking {
				Expect(said[row.name]).To(ContainSubstring(row.explanation), "%s, from %s", row.name, row.source)
			}
			reportShares(plan.title, breaking, nodes[0].Risks)
		}, createLimit)
	}
})

// deployRows waits until all rows work.
func (m *made) deployRows(ctx SpecContext, plan migration) {
	GinkgoHelper()
	var deployments []*appsv1.Deployment
	for i, d := range m.prepare(ctx, plan) {
		if !plan.rows[i].isCronJob {
			deployments = append(deployments, d)
			continue
		}
		d.Spec.Template.Spec.Containers[0].Command = []string{"/busybox", "true"}
		m.addCronJob(ctx, "* * * * *", d)
	}
	m.deployAll(ctx, deployments...)

	rows := xslices.Filter(plan.rows, func(row breakage) bool { return !row.isCronJob })
	Eventually(ctx, m.working).WithArguments(rows).WithTimeout(reach).Should(ConsistOf(namesOf(rows)))
}

// reportShares counts the rows that a dry run names, whose risks are the swap's, and those with an explanation.
func reportShares(title string, breaking []breakage, risks []runtimeswap.Risk) {
	predicted := xslices.Filter(breaking, func(row breakage) bool {
		return slices.ContainsFunc(risks, func(risk runtimeswap.Risk) bool { return risk.Name == row.name })
	})
	explained := xslices.Filter(breaking, func(row breakage) bool { return row.explanation != "" })
	AddReportEntry(title, fmt.Sprintf("%d break; the dry run names %v; explained: %v", len(breaking), namesOf(predicted), namesOf(explained)))
}
