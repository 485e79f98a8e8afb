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
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	breakageImage = "kluster.test/breakage:1"
	// shortImage is the same without a registry. In linkedImage, /etc is an absolute link.
	shortImage  = "breakage:1"
	linkedImage = "kluster.test/linked:1"
)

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
	image.Ref = shortImage
	m.loadImage(ctx, image)

	linked := shellImage(ctx, linkedImage)
	linked.Files["system/etc/passwd"] = []byte("root:x:0:0::/:/busybox\n")
	linked.Links = map[string]string{"etc": "/system/etc"}
	m.loadImage(ctx, linked)

	for _, line := range []string{
		"create role pods --verb get --resource pods",
		"create rolebinding pods --role pods --serviceaccount " + m.ns + ":default",
		"create service clusterip tomcat --tcp 80:8080",
	} {
		Expect(m.kubectl(ctx, "", strings.Fields(line)...).Code).To(BeZero(), line)
	}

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

// finding is all that a verdict says against a workload.
type finding struct {
	text           string
	possibleCauses []string
}

func findings(v *workload.Verdict) map[string]finding {
	all := map[string]finding{}
	for _, b := range v.Broken {
		all[b.Name] = finding{b.Cause + "; " + strings.Join(b.Changes, "; "), b.PossibleCauses}
	}
	for _, w := range v.Warnings {
		text := all[w.Name].text + w.Text + "; " + strings.Join(w.PossibleCauses, "; ")
		all[w.Name] = finding{text, append(all[w.Name].possibleCauses, w.PossibleCauses...)}
	}
	return all
}

// swapStrictly swaps a cluster that has the rows. Its --check tests the one that needs that.
func (m *made) swapStrictly(ctx context.Context, plan migration) runtimeswap.Swapped {
	GinkgoHelper()
	flags := append([]string{"--all", "--strict", "-o", "json"}, plan.flags...)
	if row, exists := xslices.Find(plan.rows, func(row breakage) bool { return row.needsCheck }); exists {
		flags = append(flags, "--check", fmt.Sprintf("%s --namespace %s exec deploy/%s -- %s", m.kubectlPath, m.ns, row.name, row.probe))
	}
	m.Env = append(m.Env, "KLUSTER_ARTIFACTS="+GinkgoT().TempDir())
	r := m.Run(ctx, plan.to.swap(m.Name, flags...)...)
	GinkgoWriter.Print(r.Stderr)

	wantCode := 0
	if breaking, _ := plan.split(); len(breaking) > 0 {
		wantCode = 3
	}
	Expect(r.Code).To(Equal(wantCode), r.String())
	var nodes []runtimeswap.Swapped
	r.Decode(&nodes)
	return nodes[0]
}

func expectJudgment(row breakage, result runtimeswap.Swapped) {
	GinkgoHelper()
	found, isNamed := findings(result.Verdict)[row.name]
	about := row.name + ", from " + row.source
	switch {
	case row.needsCheck:
		Expect(result.Verdict.Check).To(HaveField("Passed", false), about)
		Expect(isNamed).To(BeFalse(), "%s no longer needs a check", about)
	case row.breaks:
		Expect(isNamed).To(BeTrue(), about)
		Expect(found.text).To(ContainSubstring(row.explanation), about)
	default:
		Expect(brokenIn(result)).NotTo(ContainElement(row.name))
		Expect(isNamed).To(Equal(row.warns), "%s: %s", about, found.text)
	}

	if row.difference != "" {
		Expect(result.Verdict.Differences).To(ContainElement(ContainSubstring(row.difference)), about)
	}
	suspect := cmp.Or(row.suspect, row.explanation)
	for _, cause := range found.possibleCauses {
		Expect(suspect != "" && strings.Contains(cause, suspect)).To(BeTrue(), "%s got a wrong cause: %s", about, cause)
	}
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

			result := m.swapStrictly(ctx, plan)

			for _, row := range plan.rows {
				expectJudgment(row, result)
			}
			Expect(namesOf(plan.rows)).To(ContainElements(slices.Collect(maps.Keys(findings(result.Verdict)))))
			reportShares(plan.title, breaking, result.Risks)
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
