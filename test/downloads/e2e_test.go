package downloads_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// projected selects the specs' namespace and the one smoke spec that creates it. The spec creates
// a ConfigMap and then a pod.
var projected = metav1.ListOptions{LabelSelector: "e2e-framework=projected"}

const projectedSpec = "Projected combined"

// noPods rejects the pod of projectedSpec.
const noPods = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: planted}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {e2e-framework: projected}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations: [{expression: "false", message: planted failure}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: planted}
spec: {policyName: planted, validationActions: [Deny]}
`

func readReport(dir string) report.Report {
	GinkgoHelper()
	data, err := os.ReadFile(filepath.Join(dir, report.FileName))
	Expect(err).NotTo(HaveOccurred())
	var r report.Report
	Expect(json.Unmarshal(data, &r)).To(Succeed())
	return r
}

var _ = Describe("the downloaded e2e suite", Ordered, ContinueOnFailure, Serial, func() {
	var (
		h *host
		c *harness.Cluster
	)

	BeforeAll(func(ctx SpecContext) {
		h = newHost(ctx, "e2e")
		c = h.create(ctx)
	}, fillTimeout)

	It("resumes a killed run without repeating a finished spec", func(ctx SpecContext) {
		dir := h.Path("killed")
		args := []string{"e2e", "run", "--suite", "smoke", "--cluster", c.Name, "--procs", "3", "--report-dir", dir}
		run, err := h.kluster.Start(ctx, nil, args...)
		Expect(err).NotTo(HaveOccurred())
		log := func() string {
			text, _ := os.ReadFile(filepath.Join(dir, "e2e.log"))
			return string(text)
		}
		passes := func() int { return strings.Count(log(), "\n• [") - strings.Count(log(), "\n• [INTERRUPTED]") }
		Eventually(ctx, passes).WithTimeout(10 * time.Minute).Should(BeNumerically(">=", 2))
		Expect(run.Signal(syscall.SIGKILL)).To(Succeed())
		run.Wait()
		Eventually(ctx, log).WithTimeout(4 * time.Minute).Should(ContainSubstring("Ginkgo ran 1 suite"))
		before := passes()

		var resumed harness.Result
		Eventually(ctx, func() string {
			resumed = h.run(ctx, append(args, "--resume")...)
			return resumed.Stderr
		}).WithTimeout(10*time.Minute).ShouldNot(ContainSubstring("still in progress"), "the suite's watchdog releases the lock")
		Expect(resumed.Code).To(BeZero(), "%s", resumed)
		r := readReport(dir)
		Expect(before).To(BeNumerically("<", len(r.Specs)), "the run was killed before its end")
		Expect(r.Specs).To(HaveEach(HaveField("State", report.Passed)))
		Expect(passes()).To(Equal(len(r.Specs)), "each spec passed once")
		expectNoSpecNamespaces(ctx, c)
	}, commandTimeout)

	It("has the evidence of a failed spec, and saves its namespace", func(ctx SpecContext) {
		applied := h.kluster.RunIn(ctx, strings.NewReader(noPods), "kubectl", "--cluster", c.Name, "--", "apply", "-f", "-")
		Expect(applied.Code).To(BeZero(), "%s", applied)
		dir := h.Path("failed")
		result := h.run(ctx, "e2e", "run", "--suite", "smoke", "--focus", projectedSpec, "--cluster", c.Name, "--keep-failed", "--report-dir", dir)
		Expect(result.Code).To(Equal(3), "%s", result)

		attempt := readReport(dir).Specs[0].Attempts[0]
		Expect(attempt.Message).To(ContainSubstring("planted failure"))
		evidence := filepath.Join(dir, attempt.Evidence)
		summary, err := os.ReadFile(filepath.Join(evidence, "summary.txt"))
		Expect(summary, err).To(And(ContainSubstring("planted failure"), Not(ContainSubstring("could not be collected"))))
		Expect(os.ReadFile(filepath.Join(evidence, "api", "configmaps.yaml"))).To(ContainSubstring("configmap-projected-all-test-volume"))
		expectNoSpecNamespaces(ctx, c)
		h.delete(ctx, c)

		saved := h.create(ctx, "--from", result.KeptSnapshot())
		namespaces, err := saved.Client.CoreV1().Namespaces().List(ctx, projected)
		Expect(err).NotTo(HaveOccurred())
		Expect(namespaces.Items).To(ContainElement(And(
			HaveField("Name", regexp.MustCompile(`projected-\d+`).FindString(string(summary))), HaveField("Status.Phase", corev1.NamespaceActive))))
		h.delete(ctx, saved)
	}, commandTimeout)
})

func expectNoSpecNamespaces(ctx SpecContext, c *harness.Cluster) {
	GinkgoHelper()
	list, err := c.Client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: "e2e-run"})
	Expect(err).NotTo(HaveOccurred())
	Expect(list.Items).NotTo(ContainElement(HaveField("Status.Phase", corev1.NamespaceActive)))
}
