package e2erun_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	invariantSpec  = "Invariant Metrics"
	invariantCheck = "[ReportAfterSuite] Invariant Metrics"
	serialSpec     = "Namespaces should patch a Namespace"
)

// sample selects 30 specs that two suites can run at once. The first three wait for a pod to fail.
var sample = []string{
	"readonly rootfs when readOnlyRootFilesystem=true",
	"Job should terminate job execution when the number of failed indexes exceeds maxFailedIndexes",
	"should not start app containers and fail the pod if init containers fail on a RestartNever pod",
	`EmptyDir volumes should support .root,0(644|666|777),default.`,
	secretSpec, invariantSpec, serialSpec,
	`\[sig-api-machinery\] (Watchers should (be able|observe add|receive)|Discovery |server version)`,
	`\[sig-node\] (PodTemplates|Lease lease API|ConfigMap should (run through|fail to create)|Secrets should (patch|fail to create))`,
	`\[sig-instrumentation\] Events `,
}

// sampleProcs is more than the sample's specs that wait for an image, so that the others run meanwhile.
const sampleProcs = "10"

// trial runs the same specs with kluster and with upstream's ginkgo, on the suite's cluster.
type trial struct {
	kubeconfig string
	focus, env []string
	timeout    string
}

func newTrial(ctx context.Context, focus []string, kubeconfigFlags ...string) trial {
	GinkgoHelper()
	t := trial{kubeconfig: filepath.Join(GinkgoT().TempDir(), "kubeconfig"), focus: focus, timeout: "15m"}
	text := c.Must(ctx, append([]string{"get", "kubeconfig", "--cluster", c.Name}, kubeconfigFlags...)...).Stdout
	Expect(os.WriteFile(t.kubeconfig, []byte(text), 0o600)).To(Succeed())
	return t
}

// newTrialWithoutMetrics returns a trial whose user may do everything but read /metrics, which fails the invariant check.
func newTrialWithoutMetrics(ctx context.Context, focus []string) trial {
	GinkgoHelper()
	all := []string{rbacv1.ResourceAll}
	meta := metav1.ObjectMeta{Name: "no-metrics-" + strings.ToLower(rand.Text())}
	rbac := c.Client.RbacV1()
	role := &rbacv1.ClusterRole{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{{APIGroups: all, Resources: all, Verbs: all}}}
	Expect(rbac.ClusterRoles().Create(ctx, role, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())
	binding := &rbacv1.ClusterRoleBinding{
		ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: meta.Name},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: meta.Name}},
	}
	Expect(rbac.ClusterRoleBindings().Create(ctx, binding, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())
	return newTrial(ctx, focus, "--user", meta.Name)
}

func (t trial) flags() []string {
	flags := []string{"--procs", sampleProcs, "--timeout", t.timeout}
	for _, focus := range t.focus {
		flags = append(flags, "--focus", focus)
	}
	return flags
}

// upstreamResult holds the state of each spec that Ginkgo has selected, and of each suite node that has failed.
type upstreamResult struct {
	states    map[string]types.SpecState
	succeeded bool
}

// startUpstream starts upstream's ginkgo, and returns a function that waits for its result.
func (t trial) startUpstream(ctx context.Context) func() upstreamResult {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	binary := stockBinary(ctx)
	beside := func(name string) string { return filepath.Join(filepath.Dir(binary), name) }
	args := slices.Concat(t.flags(), []string{"--output-dir", dir, "--json-report", "report.json", binary, "--"},
		[]string{"--kubeconfig", t.kubeconfig, "--provider", "skeleton", "--disable-log-dump", "--kubectl-path", beside("kubectl")})
	cmd := exec.CommandContext(ctx, beside("ginkgo"), args...)
	cmd.Env = slices.Concat(os.Environ(), t.env, []string{"TMPDIR=" + dir})
	Expect(cmd.Start()).To(Succeed())

	return func() upstreamResult {
		GinkgoHelper()
		result := upstreamResult{states: map[string]types.SpecState{}, succeeded: cmd.Wait() == nil}
		data, err := os.ReadFile(filepath.Join(dir, "report.json"))
		Expect(err).NotTo(HaveOccurred())
		var suites []types.Report
		Expect(json.Unmarshal(data, &suites)).To(Succeed())
		for _, spec := range suites[0].SpecReports {
			switch {
			case spec.LeafNodeType == types.NodeTypeIt && spec.NumAttempts > 0:
				result.states[spec.FullText()] = spec.State
			case spec.Failed():
				result.states[fmt.Sprintf("[%s] %s", spec.LeafNodeType, spec.LeafNodeText)] = spec.State
			}
		}
		return result
	}
}

// startKluster starts the run with kluster, which writes its report to dir.
func (t trial) startKluster(ctx context.Context, dir string, flags ...string) *harness.Process {
	GinkgoHelper()
	k := *c.Kluster
	k.Env = slices.Concat(k.Env, t.env)
	args := []string{"e2e", "run", "--kubeconfig", t.kubeconfig, "--suite", "all", "--report-dir", dir}
	process, err := k.Start(ctx, nil, slices.Concat(args, t.flags(), flags)...)
	Expect(err).NotTo(HaveOccurred())
	return process
}

// compare runs the trial both ways at once, and calls meanwhile while they run.
func (t trial) compare(ctx context.Context, meanwhile func()) (upstreamResult, *report.Report) {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	process := t.startKluster(ctx, dir)
	awaitUpstream := t.startUpstream(ctx)
	meanwhile()
	want := awaitUpstream()
	return want, expectLike(want, process.Wait(), dir)
}

// expectLike checks that kluster passes nothing that upstream does not, and fails nothing that upstream passes.
func expectLike(want upstreamResult, result harness.Result, dir string) *report.Report {
	GinkgoHelper()
	got, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred(), result.String())
	var differences []string
	upstream := map[string]int{}
	for _, spec := range got.Specs {
		state := want.states[spec.Name]
		upstream[state.String()]++
		isPassedUpstream := state == types.SpecStatePassed
		if spec.State == report.Passed && !isPassedUpstream || spec.State == report.Failed && isPassedUpstream {
			differences = append(differences, fmt.Sprintf("%s: %s, but %s upstream: %s", spec.Name, spec.State, state, spec.Message()))
		}
	}
	AddReportEntry("results", fmt.Sprintf("kluster: %s, status %d; upstream: %v", got.Summarize().Headline(), result.Code, upstream))

	Expect(differences).To(BeEmpty())
	for name := range want.states {
		Expect(got.Specs).To(ContainElement(HaveField("Name", name)))
	}
	Expect(result.Code == 0).To(Equal(want.succeeded), result.String())
	return got
}

func expectOnlyTheCheckFailed(result harness.Result, dir string) {
	GinkgoHelper()
	Expect(result.Code).To(Equal(failed), result.String())
	got, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred())
	Expect(got.InState(report.Failed)).To(ConsistOf(HaveField("Name", invariantCheck)))
	Expect(got.Summarize().Missing).To(BeZero())
	for _, file := range []string{report.FileName, "junit.xml", "summary.md", "report.html"} {
		Expect(os.ReadFile(filepath.Join(dir, file))).To(ContainSubstring("Invariant check failed"), file)
	}
}

// openRegistryLate forwards a port of each worker to the cluster's registry, a minute after a pod first needs it.
func openRegistryLate(ctx context.Context, port string) {
	GinkgoHelper()
	Eventually(ctx, func() ([]corev1.Pod, error) {
		pods, err := c.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		return pods.Items, err
	}).WithPolling(time.Second).Should(ContainElement(
		HaveField("Spec.Containers", ContainElement(HaveField("Image", HavePrefix("localhost:"+port)))),
	))
	for _, node := range []string{c.Name + "-worker-1", c.Name + "-worker-2"} {
		c.MustExec(ctx, node, "systemd-run", "--on-active=60", "--timer-property=AccuracySec=1s",
			"socat", "TCP-LISTEN:"+port+",bind=127.0.0.1,fork", "TCP:"+c.Name+"-registry:5000")
	}
}

var _ = Describe("A run has the result of upstream's ginkgo", func() {
	limit := NodeTimeout(20 * time.Minute)
	BeforeEach(func(ctx SpecContext) {
		result, _ := runJob(ctx, nil, "--suite", "all", "--focus", invariantSpec) // loads the images, and starts the registry
		Expect(result.Code).To(BeZero(), result.String())
	}, limit)

	It("normally", func(ctx SpecContext) {
		want, got := newTrial(ctx, sample).compare(ctx, func() {})

		Expect(want.succeeded).To(BeTrue())
		Expect(got.Summarize().Passed).To(BeNumerically(">=", 28))
	}, limit)

	It("with the registry closed", func(ctx SpecContext) {
		// Each of Ginkgo's processes has its own deadline, so chance would decide whether the Serial spec still runs.
		t := newTrial(ctx, slices.DeleteFunc(slices.Clone(sample), func(focus string) bool { return focus == serialSpec }))
		t.env = repoList("{promoterE2eRegistry: localhost:1/e2e}")
		t.timeout = "6m30s" // most specs wait five minutes for a pod, but that of the Job waits fifteen

		_, got := t.compare(ctx, func() {})

		Expect(got.InState(report.Failed)).To(ContainElement(HaveField("Name", ContainSubstring(secretSpec))))
		Expect(got.Notes).To(ContainElement(ContainSubstring("KUBE_TEST_REPO_LIST")))
	}, limit)

	It("with the registry down for a minute", func(ctx SpecContext) {
		const port = "25000"
		t := newTrial(ctx, sample)
		t.env = repoList("{promoterE2eRegistry: localhost:" + port + "/e2e-test-images}")

		_, got := t.compare(ctx, func() { openRegistryLate(ctx, port) })

		Expect(got.InState(report.Passed)).To(ContainElement(HaveField("Name", ContainSubstring(secretSpec))))
	}, limit)

	It("with the invariant failing, also after a kill and in shards", func(ctx SpecContext) {
		t := newTrialWithoutMetrics(ctx, sample)
		want, _ := t.compare(ctx, func() {})
		Expect(want.states).To(HaveKeyWithValue(invariantCheck, types.SpecStateFailed))

		By("killing and resuming the run")
		killed := &run{dir: GinkgoT().TempDir()}
		process := t.startKluster(ctx, killed.dir)
		Eventually(ctx, func() int { return len(killed.passed()) }).Should(BeNumerically(">", 10))
		Expect(process.Signal(syscall.SIGKILL)).To(Succeed())
		process.Wait()
		var resumed harness.Result
		Eventually(ctx, func() string {
			resumed = c.Run(ctx, "e2e", "run", "--resume", "--report-dir", killed.dir)
			return resumed.Stderr
		}).WithPolling(time.Second).ShouldNot(ContainSubstring("still in progress"))
		expectLike(want, resumed, killed.dir)
		expectOnlyTheCheckFailed(resumed, killed.dir)

		By("running it as two shards")
		shards := []string{GinkgoT().TempDir(), GinkgoT().TempDir()}
		first, second := t.startKluster(ctx, shards[0], "--shard", "1/2"), t.startKluster(ctx, shards[1], "--shard", "2/2")
		expectOnlyTheCheckFailed(first.Wait(), shards[0])
		expectOnlyTheCheckFailed(second.Wait(), shards[1])
		dir := GinkgoT().TempDir()
		merged := c.Run(ctx, "e2e", "merge", shards[0], shards[1], "--report-dir", dir)
		expectLike(want, merged, dir)
		expectOnlyTheCheckFailed(merged, dir)
	}, limit)
})

var _ = It("A failed check after the suite is in every report, also of a resumed run", harness.Change, func(ctx SpecContext) {
	dir := GinkgoT().TempDir()

	first := newTrialWithoutMetrics(ctx, []string{invariantSpec, serialSpec}).startKluster(ctx, dir).Wait()

	expectOnlyTheCheckFailed(first, dir)
	Expect(first.Stdout).To(ContainSubstring(invariantCheck))
	expectOnlyTheCheckFailed(c.Run(ctx, "e2e", "run", "--resume", "--report-dir", dir), dir)
	Expect(os.ReadFile(filepath.Join(dir, "summary.md"))).To(ContainSubstring("--suite all --focus 'Invariant Metrics'"))
}, NodeTimeout(startTimeout))
