package e2erun_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const pullRequestFilter = "Feature: isEmpty && !Slow && !Disruptive && !Flaky"

// stockBinary returns the cached e2e.test of the cluster's version.
func stockBinary(ctx context.Context) string {
	GinkgoHelper()
	server, err := c.Client.Discovery().ServerVersion()
	Expect(err).NotTo(HaveOccurred())
	files, err := filepath.Glob(filepath.Join(harness.CacheDir(), "steps", "suite-*", "e2e.test"))
	Expect(err).NotTo(HaveOccurred())
	at := slices.IndexFunc(files, func(file string) bool {
		version, _ := exec.CommandContext(ctx, file, "--version").Output() // the cache may have other platforms' binaries
		return strings.TrimSpace(string(version)) == server.GitVersion
	})
	Expect(at).NotTo(Equal(-1), "the binary of %s among %v", server.GitVersion, files)
	return files[at]
}

// selectedByGinkgo asks e2e.test which specs pairs of flags and values select.
func selectedByGinkgo(ctx context.Context, flags []string) []string {
	GinkgoHelper()
	file := filepath.Join(GinkgoT().TempDir(), "plan.json")
	args := []string{"--ginkgo.dry-run", "--ginkgo.json-report=" + file}
	for pair := range slices.Chunk(flags, 2) {
		args = append(args, "--ginkgo."+strings.TrimPrefix(pair[0], "--")+"="+pair[1])
	}
	Expect(exec.CommandContext(ctx, stockBinary(ctx), args...).Run()).To(Succeed())
	data, err := os.ReadFile(file)
	Expect(err).NotTo(HaveOccurred())
	var suites []types.Report
	Expect(json.Unmarshal(data, &suites)).To(Succeed())

	var names []string
	for _, spec := range suites[0].SpecReports.WithLeafNodeType(types.NodeTypeIt).WithState(types.SpecStatePassed) {
		names = append(names, spec.FullText())
	}
	slices.Sort(names)
	return names
}

// runJob runs specs on the suite's cluster, with more environment variables.
func runJob(ctx context.Context, env []string, flags ...string) (harness.Result, *report.Report) {
	GinkgoHelper()
	dir := filepath.Join(GinkgoT().TempDir(), "report")
	k := *c.Kluster
	k.Env = slices.Concat(k.Env, env)
	result := k.Run(ctx, append([]string{"e2e", "run", "--cluster", c.Name, "--report-dir", dir}, flags...)...)
	got, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred(), result.String())
	return result, got
}

// repoList returns the environment that replaces some of upstream's registries.
func repoList(text string) []string {
	GinkgoHelper()
	file := filepath.Join(GinkgoT().TempDir(), "repos.yaml")
	Expect(os.WriteFile(file, []byte(text), 0o644)).To(Succeed())
	return []string{"KUBE_TEST_REPO_LIST=" + file}
}

const (
	secretSpec  = "Secrets should be consumable from pods in env vars"
	nonRootSpec = "should run with an image specified user ID"
)

var _ = Describe("Upstream's jobs", func() {
	DescribeTable("select the specs that Ginkgo selects",
		func(ctx SpecContext, flags ...string) {
			got := c.Must(ctx, append([]string{"e2e", "run", "--cluster", c.Name, "--suite", "all", "--dry-run"}, flags...)...).Lines()

			Expect(slices.Sorted(slices.Values(got))).To(Equal(selectedByGinkgo(ctx, flags)))
			AddReportEntry("specs", len(got))
		},
		Entry("with a filter that matches everything", "--focus", "."),
		Entry("for Prow", "--label-filter", pullRequestFilter),
		Entry("for DRA", "--label-filter",
			"DRA && Feature: isSubsetOf { OffByDefault, DynamicResourceAllocation } && !Alpha && !Flaky && !Slow"),
		Entry("for ovn-kubernetes", "--focus", `\[Conformance\]|\[sig-network\]`,
			"--skip", `\[Feature:Networking-Performance\]|Disruptive|DisruptionController|Services.+(ESIPP|cleanup finalizer)`),
		Entry("for Cilium", "--focus", `(HostPort.*\[Conformance\].*|Services.*\[Conformance\].*|Net.*ol.*|\[sig-network\])`,
			"--skip", `Feature|Federation|PerformanceDNS|DualStack|Disruptive|Serial|KubeProxy|kube-proxy|ExternalIP|LoadBalancer|GCE`),
		Entry("for kube-network-policies", "--focus", "Netpol"),
	)

	It("say how many specs a filter matches outside the suite", func(ctx SpecContext) {
		result, got := runJob(ctx, nil, "--suite", "conformance", "--focus", secretSpec, "--focus", nonRootSpec)

		Expect(result.Code).To(BeZero(), result.String())
		Expect(got.Outside).To(Equal(&report.Outside{Specs: 1, Suite: "node-conformance"}))
		Expect(result.Stderr).To(ContainSubstring("warning: " + got.Outside.String()))
		Expect(result.Stdout).To(MatchRegexp(`(?m)^ok: .*also matches 1 spec outside this suite`))
	})

	It("name the suite that has the specs of a filter", func(ctx SpecContext) {
		result := c.Run(ctx, "e2e", "run", "--cluster", c.Name, "--dry-run", "--focus", nonRootSpec)

		Expect(result.Code).To(Equal(badInput))
		Expect(result.Stderr).To(ContainSubstring("use --suite node-conformance"))
	})

	It("get an image that is not in conformance", func(ctx SpecContext) {
		result, got := runJob(ctx, nil, "--suite", "all", "--focus", nonRootSpec)

		Expect(result.Code).To(BeZero(), result.String())
		for _, image := range []string{"/nonroot:", "/regression-issue-74839:", "/distroless-iptables:"} {
			Expect(got.Parts).To(ContainElement(HaveField("Name", ContainSubstring(image))))
		}
	})

	It("select the pull request job's specs, which are not Serial", func(ctx SpecContext) {
		got := c.Must(ctx, "e2e", "run", "--cluster", c.Name, "--suite", "pull-request", "--dry-run").Lines()

		want := selectedByGinkgo(ctx, []string{"--label-filter", pullRequestFilter, "--skip", `\[Serial\]`})
		Expect(slices.Sorted(slices.Values(got))).To(Equal(want))
	})

	It("have a spec for each pattern in suites.yaml", harness.Change, func(ctx SpecContext) {
		table := plan.Load()
		patterns := slices.Concat(table.Heavy, table.Sentinels)
		for _, need := range table.NeedPull {
			patterns = append(patterns, need.Match)
		}
		for _, suite := range table.Suites {
			if suite.Program == plan.Stock {
				patterns = append(patterns, harness.PatternsOf(suite)...)
			}
		}

		harness.ExpectPatternsMatch(patterns, selectedByGinkgo(ctx, []string{"--focus", "."}))
	})

	It("quote the reason why the test binary rejects a driver's file", func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "driver.yaml")
		Expect(os.WriteFile(file, []byte("DriverInfo: {Name: mine, MaxFileSize: large}"), 0o644)).To(Succeed())

		result := c.Run(ctx, "e2e", "run", "--create", "--suite", "csi", "--csi-driver", file, "--dry-run")

		Expect(result.Code).To(Equal(badInput), result.String())
		Expect(result.Stderr).To(And(ContainSubstring("MaxFileSize"), ContainSubstring("hint: correct the driver definition")))
	})

	It("refuse a product file that cannot be certified, in a dry run", harness.Change, func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "PRODUCT.yaml")
		Expect(os.WriteFile(file, []byte("type: Distribution"), 0o644)).To(Succeed())

		result := c.Run(ctx, "e2e", "run", "--cluster", c.Name, "--suite", "conformance", "--dry-run",
			"--certification-bundle", GinkgoT().TempDir(), "--product", file)

		Expect(result.Code).To(Equal(badInput), result.String())
		Expect(result.Stderr).To(And(ContainSubstring("has no name"), ContainSubstring(`type "Distribution"`)))
	})

	It("run a file of the user's", func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "mine")
		Expect(os.Symlink(stockBinary(ctx), file)).To(Succeed())

		result, got := runJob(ctx, nil, "--suite", "conformance", "--test-binary", file, "--focus", quick, "--procs", "4")

		Expect(result.Code).To(BeZero(), result.String())
		Expect(got.Specs).To(HaveLen(quickSpecs))
		Expect(got.StandIns()).To(ContainElement(HaveField("StandIn", "the file "+file)))
	})

	It("run the socket spec with a Mac's TMPDIR", func(ctx SpecContext) {
		const length = 49 + 4 // Linux allows a socket's path four more characters
		base := GinkgoT().TempDir()
		dir := filepath.Join(base, strings.Repeat("x", length-len(base)-2))
		Expect(os.Mkdir(dir, 0o755)).To(Succeed())

		result, _ := runJob(ctx, []string{"TMPDIR=" + dir}, "--suite", "conformance", "--focus", "should support --unix-socket=/path")

		Expect(result.Code).To(BeZero(), result.String())
	})
})
