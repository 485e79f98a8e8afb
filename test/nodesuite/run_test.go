package nodesuite_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// serialSpecs selects over twenty specs, most of which restart the kubelet, and one that is left out.
const serialSpecs = `Kubelet Pods API|Kubelet Endpoints|OSArchLabelReconciliation|Unknown Pods|PodPidsLimit|SeccompDefault|` +
	`StaticPod when|Pods status phase|certificate reload|OOMKiller.* (init container|single process)|InodeEviction`

// cgroupSpecs selects specs that depend on the cgroup version. Some are left out on cgroup v1.
const cgroupSpecs = `Kubelet Cgroup Manager|PodOverhead cgroup accounting|Pod SIGKILL|should report container metrics|` +
	`when querying /stats/summary should report resource usage|should enable privileged commands`

// hostState returns the host's mounts, its cgroups and the sysctls that a kubelet or a spec may set.
func hostState() []string {
	GinkgoHelper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	Expect(err).NotTo(HaveOccurred())
	state := strings.Split(string(mounts), "\n")

	Expect(filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error {
		isEngines := filepath.Base(path) == "docker" // the container engine creates it for its first container
		if err == nil && entry.IsDir() && !isEngines {
			state = append(state, path)
		}
		return err
	})).To(Succeed())

	for _, pattern := range []string{"vm/*", "kernel/panic*", "kernel/pid_max", "kernel/keys/*", "fs/inotify/*", "fs/*-max", "net/*/*_max"} {
		files, _ := filepath.Glob("/proc/sys/" + pattern) // the patterns are valid
		for _, file := range files {
			value, _ := os.ReadFile(file) // some can only be written
			state = append(state, file+"="+string(value))
		}
	}
	return state
}

var _ = Describe("The node suite", func() {
	It("passes in each cell of a matrix", harness.Change, func(ctx SpecContext) {
		j := newJob()
		j.Must(ctx, j.args("matrix", "--over", "oci-runtime=runc,crun", "--suite", "node", "--focus", "should launch init container serially")...)
		for _, cell := range []string{"runc", "crun"} {
			Expect(load(filepath.Join(j.dir, cell)).Specs).To(HaveExactElements(HaveField("State", report.Passed)), cell)
		}
	}, limit)

	It("passes the specs about cgroups", func(ctx SpecContext) {
		got := newJob().pass(ctx, "--suite", "node", "--label-filter", "NodeConformance && !Serial", "--focus", cgroupSpecs)

		Expect(got.Summarize().Passed).To(BeNumerically(">=", 5))
		if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err == nil {
			Expect(got.Specs).To(HaveEach(HaveField("State", report.Passed)), "on cgroup v2")
		}
	}, limit)

	It("runs Serial specs on several nodes, and leaves the host as it was", Serial, func(ctx SpecContext) {
		before := hostState()

		got := newJob().pass(ctx, "--suite", "node", "--label-filter", "Serial", "--focus", serialSpecs)

		Expect(got.Summarize().Passed).To(BeNumerically(">=", 20))
		Expect(len(got.Clusters)).To(BeNumerically(">", 1))
		Expect(got.Specs).To(ContainElement(And(HaveField("Name", ContainSubstring("InodeEviction")), HaveField("LeftOut", ContainSubstring("disk")))))
		Expect(hostState()).To(Equal(before))
	}, limit)

	It("resumes after Ctrl-C and after kill -9, and leaves nothing behind", func(ctx SpecContext) {
		j := newJob()
		passed := func() int {
			events, _ := os.ReadFile(filepath.Join(j.dir, "events.jsonl")) // it may not exist yet
			return strings.Count(string(events), `"state":"passed"`)
		}
		stop := func(signal syscall.Signal, flags ...string) int {
			before := passed()
			process, err := j.Start(ctx, nil, j.args("run", flags...)...)
			Expect(err).NotTo(HaveOccurred())
			Eventually(ctx, passed).WithPolling(100 * time.Millisecond).Should(BeNumerically(">", before))
			Expect(process.Signal(signal)).To(Succeed())
			return process.Wait().Code
		}
		leftovers := func() ([]string, error) { return harness.SpecEngine(ctx).Leftovers(ctx, j.name) }

		Expect(stop(syscall.SIGINT, "--suite", "node", "--procs", "2", "--focus", `EmptyDir volumes should support \(root`)).To(Equal(130))
		Expect(load(j.dir).Summarize().Failed).To(BeZero())
		Expect(leftovers()).To(BeEmpty())
		Expect(stop(syscall.SIGKILL, "--resume")).To(Equal(-1))
		Expect(leftovers()).NotTo(BeEmpty())

		Expect(j.pass(ctx, "--resume").Specs).To(And(HaveLen(6), HaveEach(HaveField("State", report.Passed))))
		Expect(leftovers()).To(BeEmpty())
	}, limit)
})

// conditionalSpecs holds the starts of names in upstream's v1.37 that e2e_node.test does not always list.
var conditionalSpecs = []string{
	"[sig-node] AppArmor when running with AppArmor", // only on a host with AppArmor
	"[sig-node] NodeProblemDetector",                 // only in a build with cgo
}

var _ = Describe("Each pattern in suites.yaml matches a spec", harness.Change, func() {
	table := plan.Load()
	// list returns a suite's patterns, and the specs that it runs and excludes.
	list := func(ctx SpecContext, name string) (patterns, planned, excluded []string) {
		GinkgoHelper()
		suite, err := table.Find(name)
		Expect(err).NotTo(HaveOccurred())
		j := newJob()
		listed := j.Must(ctx, j.args("run", "--create", "--suite", name, "--focus", ".", "--dry-run")...)
		return harness.PatternsOf(suite), listed.Lines(), excludedNames(listed.Stderr)
	}

	It("of e2e_node.test", func(ctx SpecContext) {
		patterns, planned, excluded := list(ctx, "node")
		for _, need := range table.NeedHost {
			patterns = append(patterns, need.Match)
		}
		harness.ExpectPatternsMatch(patterns, slices.Concat(planned, excluded, conditionalSpecs))
		Expect(planned).NotTo(ContainElement(ContainSubstring("with swap stress")))

		By("looking in e2e.test too for the specs that a stand-in cannot serve")
		patterns = nil
		for _, need := range table.NeedUpstream {
			if !strings.HasSuffix(need.Image, "sample-apiserver:1.17.5") { // only old versions have that image
				patterns = append(patterns, need.Match)
			}
		}
		_, stock, _ := list(ctx, "all")
		harness.ExpectPatternsMatch(patterns, slices.Concat(planned, stock))
	}, limit)

	It("of critest", func(ctx SpecContext) {
		patterns, planned, excluded := list(ctx, "cri")
		harness.ExpectPatternsMatch(patterns, slices.Concat(planned, excluded))
	}, limit)
})

// excludedNames returns the names of the specs that a dry run reports as excluded.
func excludedNames(stderr string) []string {
	var names []string
	for _, match := range regexp.MustCompile(`(?m)^excluded: (.*): `).FindAllStringSubmatch(stderr, -1) {
		names = append(names, match[1])
	}
	return names
}

var _ = Describe("critest", func() {
	It("runs in the same kind of node", harness.Change, func(ctx SpecContext) {
		got := newJob().pass(ctx, "--suite", "cri", "--focus", "basic operations on PodSandbox")
		Expect(got.Summarize().Passed).To(BeNumerically(">=", 3))
	}, limit)
})
