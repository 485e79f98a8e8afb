// Package degraded_test runs every command on three control planes, of which the first is down.
package degraded_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestDegraded(t *testing.T) { harness.RunSuite(t, "kluster: a degraded cluster") }

const down, up = "control-plane-1", "control-plane-2"

// engine is opened once, because a cleanup function cannot open one.
var engine *harness.Engine

var _ = BeforeSuite(func(ctx SpecContext) { engine = harness.SpecEngine(ctx) })

// outage is a way in which a node is down. kluster does not cause it, so it has no record of it.
type outage struct {
	name string
	// begin does nothing if the node is already down.
	begin func(ctx SpecContext, c *harness.Cluster)
}

var (
	stopped = outage{"stopped", func(ctx SpecContext, c *harness.Cluster) {
		if stateOf(ctx, c) == "running" {
			Expect(engine.Kill(ctx, c.Name+"-"+down)).To(Succeed())
		}
	}}
	paused = outage{"paused", func(ctx SpecContext, c *harness.Cluster) {
		if stateOf(ctx, c) == "running" {
			Expect(engine.API.ContainerPause(ctx, c.Name+"-"+down)).To(Succeed())
		}
	}}
	partitioned = outage{"partitioned", func(ctx SpecContext, c *harness.Cluster) {
		c.MustExec(ctx, down, "sh", "-c", "iptables -t raw -C "+dropRule+" || iptables -t raw -I "+dropRule)
	}}
)

const dropRule = "PREROUTING -i eth0 -j DROP"

func stateOf(ctx SpecContext, c *harness.Cluster) string {
	GinkgoHelper()
	found, err := engine.API.ContainerInspect(ctx, c.Name+"-"+down)
	Expect(err).NotTo(HaveOccurred())
	return found.State.Status
}

// repair ends any outage.
func repair(ctx SpecContext, c *harness.Cluster) harness.Result {
	GinkgoHelper()
	isPaused := stateOf(ctx, c) == "paused"
	if isPaused { // only for the next command
		Expect(engine.API.ContainerUnpause(ctx, c.Name+"-"+down)).To(Succeed())
	}
	c.Exec(ctx, down, "sh", "-c", "iptables -t raw -D "+dropRule) // fails unless the node is partitioned
	if isPaused {
		paused.begin(ctx, c)
	}
	return c.Must(ctx, "start", c.Name)
}

// takeDown returns when the other nodes serve the API.
func (o outage) takeDown(ctx SpecContext, c *harness.Cluster) {
	GinkgoHelper()
	o.begin(ctx, c)
	Eventually(ctx, func() error {
		return c.Client.CoreV1().RESTClient().Get().AbsPath("/readyz").Timeout(2 * time.Second).Do(ctx).Error()
	}).WithTimeout(2 * time.Minute).MustPassRepeatedly(3).Should(Succeed())
}

// hang is when a command counts as hanging. It is below the default of --timeout.
const hang = 4 * time.Minute

// scriptText matches what only kluster's shell scripts contain.
const scriptText = `\$\(|"\$[@1]"|; (then|do) |set -e|\$SCRIPT`

var _ = Describe("With one of three nodes", func() {
	for _, o := range harness.Sample("outages", 1, []outage{stopped, paused, partitioned}) {
		Describe(o.name, Ordered, ContinueOnFailure, func() {
			var c *harness.Cluster
			var words *strings.Replacer
			BeforeAll(func(ctx SpecContext) {
				c = create(ctx)
				words = prepareWords(ctx, c)

				// Until the node is NotReady, the scheduler still gives it pods, which then never start.
				o.takeDown(ctx, c)
				c.MustExec(ctx, up, "kubectl", "--kubeconfig=/etc/kubernetes/admin.conf", "wait", "node/"+c.Name+"-"+down,
					"--for=condition=Ready=Unknown", "--timeout=5m")
			}, NodeTimeout(harness.CreateTimeout+30*time.Minute)) // it may compile

			for _, r := range rows {
				It(strings.TrimSpace(r.command+" "+r.args), func(ctx SpecContext) {
					if r.changesNodes {
						DeferCleanup(func(ctx SpecContext) { repair(ctx, c) }, NodeTimeout(harness.CreateTimeout))
					}
					o.takeDown(ctx, c)
					r.check(o, c.Run(ctx, r.line(o, c, words)...))
				}, NodeTimeout(hang))
			}
		})
	}
})

func create(ctx SpecContext) *harness.Cluster {
	GinkgoHelper()
	k, name := harness.New(), harness.Name("degraded")
	k.LocalRegistry(ctx)
	DeferCleanup(k.Delete, name)
	return k.Create(ctx, name, "--nodes", "3")
}

// prepareWords creates what the words of rows stand for.
func prepareWords(ctx SpecContext, c *harness.Cluster) *strings.Replacer {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	runc := c.MustExec(ctx, up, "cat", "/usr/local/sbin/runc")
	Expect(os.WriteFile(filepath.Join(dir, "runc"), []byte(runc), 0o755)).To(Succeed())
	scenario := "name: wait\nsteps:\n- wait: {for: 1s}\n"
	Expect(os.WriteFile(filepath.Join(dir, "scenario.yaml"), []byte(scenario), 0o644)).To(Succeed())

	login := `{"auths": {"degraded.example": {"auth": "dXNlcjpwYXNz"}}}`
	Expect(os.WriteFile(filepath.Join(dir, "config.json"), []byte(login), 0o600)).To(Succeed())
	c.Env = append(c.Env, "DOCKER_CONFIG="+dir)
	c.Must(ctx, "checkpoint", "save", "older")
	c.Must(ctx, "snapshot", "save", "saved", "--to", filepath.Join(dir, "saved.kluster"))

	versions := c.Must(ctx, "get", "versions", "-o", "name").Lines()
	return strings.NewReplacer(
		"DOWN", down, "UP", up, "CLUSTER", c.Name, "DIR", dir, "IMAGE", archiveOf(ctx, "image"), "RUNC", filepath.Join(dir, "runc"),
		"PORT", fmt.Sprint(harness.FreePort()), "NEXT", slices.Max(versions),
	)
}

func prints(text string) string {
	return fmt.Sprintf("package main\n\nfunc main() { print(%q) }\n", text)
}

const imageRef = "kluster.test/degraded:v1"

func archiveOf(ctx SpecContext, text string) string {
	GinkgoHelper()
	archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), imageRef, prints(text))
	Expect(err).NotTo(HaveOccurred())
	return archive
}

// line returns the arguments. The cluster is that of the kubeconfig's current context, which only delete ignores.
func (r row) line(o outage, c *harness.Cluster, words *strings.Replacer) []string {
	args := strings.Fields(r.command + " " + words.Replace(r.args))
	if r.command == "delete" {
		return append(args, c.Name)
	}
	if r.waitsForNode && o.name == partitioned.name {
		return append(args, "--timeout=40s")
	}
	return args
}

func (r row) check(o outage, got harness.Result) {
	GinkgoHelper()
	GinkgoWriter.Println(got)
	output := got.Stdout + got.Stderr
	Expect(output).NotTo(MatchRegexp(scriptText))
	if got.Code != 0 {
		Expect(got.Stderr).To(And(ContainSubstring("hint: "), ContainSubstring(down)))
	}

	if o.name == partitioned.name {
		Expect(got.Code).To(Equal(r.isolated))
		return
	}
	Expect(got.Code).To(Equal(r.status))
	if r.namesNode {
		Expect(output).To(ContainSubstring(down))
	}
}

// The generated reference has a page for each command.
func TestEveryCommandHasARow(t *testing.T) {
	pages, err := filepath.Glob("../../docs/cli/kluster_*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("got %d pages: %v", len(pages), err)
	}
	for _, page := range pages {
		stem := strings.TrimSuffix(page, ".md")
		isGroup := slices.ContainsFunc(pages, func(other string) bool { return strings.HasPrefix(other, stem+"_") })
		command := strings.ReplaceAll(strings.TrimPrefix(filepath.Base(stem), "kluster_"), "_", " ")
		hasRow := slices.ContainsFunc(rows, func(r row) bool { return r.command == command })
		if !isGroup && !hasRow && !slices.Contains(unrelated, command) {
			t.Errorf("kluster %s has no row", command)
		}
	}
}
