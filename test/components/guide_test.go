package components_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"github.com/onsi/gomega/gexec"

	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/test/internal/harness"
)

var guideBlock = regexp.MustCompile("(?s)```sh\n(.*?)\n```")

// TestEveryCommandOfTheGuideIsRun keeps docs/components.md and the specs in this file in step.
func TestEveryCommandOfTheGuideIsRun(t *testing.T) {
	g := NewWithT(t)
	guide, err := os.ReadFile("../../docs/components.md")
	g.Expect(err).NotTo(HaveOccurred())
	specs, err := os.ReadFile("guide_test.go")
	g.Expect(err).NotTo(HaveOccurred())
	var commands []string
	for _, block := range guideBlock.FindAllStringSubmatch(string(guide), -1) {
		commands = append(commands, strings.Split(block[1], "\n")...)
	}
	g.Expect(commands).NotTo(BeEmpty())
	for _, line := range commands {
		g.Expect(strings.Contains(string(specs), `"`+line+`"`)).To(BeTrue(), "no spec runs: %s", line)
	}
}

// buildTime limits a command that compiles.
const buildTime = 30 * time.Minute

// terminal runs command lines in a source checkout, with the lab's cluster as the current one.
type terminal struct {
	*lab
	checkout string
}

func (l *lab) terminal(checkout string) terminal {
	// Temporary clusters need a name that belongs to this test.
	l.save("path/kluster", fmt.Sprintf("#!/bin/sh\n[ $1 != e2e ] || set -- \"$@\" --name %s\nexec %s \"$@\"\n", harness.Name("guide"), l.Bin))
	return terminal{l, checkout}
}

func (t terminal) start(line string, stdin io.Reader) *gexec.Session {
	GinkgoHelper()
	cmd := exec.Command("bash", "-c", line) //nolint:noctx // the cleanup below ends it
	cmd.Dir, cmd.Stdin, cmd.WaitDelay = t.checkout, stdin, time.Second
	cmd.Env = append(os.Environ(), "KUBECONFIG="+t.Kubeconfig, "PATH="+filepath.Join(t.dir, "path")+":"+os.Getenv("PATH"),
		"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@example.com")
	session, err := gexec.Start(cmd, GinkgoWriter, GinkgoWriter)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(func() { session.Interrupt().Wait(harness.PodTimeout) })
	return session
}

// run runs a line, checks its exit status and returns its output.
func (t terminal) run(ctx context.Context, code int, line string) string {
	GinkgoHelper()
	session := t.start(line, nil)
	Eventually(ctx, session, buildTime).Should(gexec.Exit(code), line)
	return string(session.Out.Contents())
}

var runc = harness.Module{Path: "github.com/opencontainers/runc", Version: "v1.5.2", Sum: "h1:eUUowc2WJCnFYzI87C1WqRcu356Dk/wsoi90y+2wEfE="}

// history commits the release and eight changes. The second ignores readOnlyRootFilesystem, and only
// the fourth does not compile.
const history = `set -e; git init -q; git add .; git commit -qm release; git tag v1.5.2
for i in 1 2 3 4 5 6 7 8; do
  echo "// change $i" >>main.go; rm -f broken.go
  [ $i != 2 ] || sed -i 's/if config.Readonlyfs {/if false {/' libcontainer/rootfs_linux.go
  [ $i != 4 ] || echo broken >broken.go
  git add .; git commit -qm "change $i"
done`

var _ = Describe("the guide, in a runc checkout,", Ordered, ContinueOnFailure, func() {
	var t terminal
	BeforeAll(func(ctx SpecContext) {
		l := create(ctx, "--nodes", "1")
		t = l.terminal(filepath.Join(l.dir, "runc"))
		Expect(os.CopyFS(t.checkout, os.DirFS(runc.File(ctx, ".")))).To(Succeed())
		Expect(os.RemoveAll(filepath.Join(t.checkout, "vendor"))).To(Succeed()) // module archives omit its packages
		t.run(ctx, 0, history)
	}, createLimit)

	It("builds, replaces and resets runc", func(ctx SpecContext) {
		t.run(ctx, 0, "kluster component set runc=.")
		Expect(t.run(ctx, 0, "kluster component list")).To(ContainSubstring(t.checkout))
		t.works(ctx)
		t.run(ctx, 0, "kluster component reset")
		Expect(t.replaced(ctx)).To(BeEmpty())
	})

	It("rebuilds on changes with --watch, even after a failed build", func(ctx SpecContext) {
		watch := t.start("kluster component set runc=. --watch", nil)
		Eventually(ctx, watch.Err, buildTime).Should(gbytes.Say("waiting for changes"))
		added := t.save("runc/added.go", "package main\nbroken")
		Eventually(ctx, watch.Err, buildTime).Should(gbytes.Say(`added.go:2(?s:.*)waiting for changes`))
		t.save("runc/added.go", "package main\nfunc init() { extraVersion = `"+mark+"` }")
		Eventually(ctx, watch.Err, buildTime).Should(gbytes.Say("waiting for changes"))
		Expect(t.sh(ctx, "runc --version").Stdout).To(ContainSubstring(mark))
		Eventually(ctx, watch.Interrupt(), time.Minute).Should(gexec.Exit(130))
		Expect(os.Remove(added)).To(Succeed())
	})

	It("adds a runtime", func(ctx SpecContext) {
		youki := t.save("runc/youki", t.MustExec(ctx, t.node, "cat", "/usr/local/sbin/runc"))
		t.run(ctx, 0, "kluster component add youki=./youki")
		pod := harness.Pod("youki", "", harness.Command(t.busybox, "true"))
		pod.Spec.RuntimeClassName = new("youki")
		t.FinishPod(ctx, t.ns, pod)
		Expect(os.Remove(youki)).To(Succeed())
	})

	It("names the spec that a planted bug breaks", func(ctx SpecContext) {
		out := t.run(ctx, 3, "kluster e2e matrix --over component.runc=stock,. --suite node-conformance --focus 'root filesystem|rootfs' --workers 0")
		AddReportEntry("comparison", out)
		Expect(out).To(MatchRegexp(`should not write to root filesystem.*depends on component\.runc`))
		Expect(t.run(ctx, 0, "cat kluster-matrix-*/local/report.json")).To(ContainSubstring("a local build from " + t.checkout))
	})

	It("bisects to the commit with the bug, and skips one that does not compile", func(ctx SpecContext) {
		t.run(ctx, 0, "git bisect start HEAD v1.5.2")
		t.run(ctx, 0, "git bisect run kluster e2e run --create --component runc=. --suite node-conformance --focus 'root filesystem' --workers 0")
		log := t.run(ctx, 0, "git bisect log")
		AddReportEntry("bisection", log)
		Expect(log).To(And(MatchRegexp(`skip: \S+ change 4`), MatchRegexp(`first bad commit: \S+ change 2`)))
	})
})

// kubernetes writes a module with the main packages of the cluster's Kubernetes version. The
// published module does not build by itself, because it lacks the staging directory.
func (l *lab) kubernetes(ctx context.Context) string {
	GinkgoHelper()
	copyFile := func(from, to string) string {
		data, err := os.ReadFile(from)
		Expect(err).NotTo(HaveOccurred())
		return l.save("kubernetes/"+to, string(data))
	}
	pins := "../../configs/modules/kubernetes-" + l.Summary.KubernetesVersion
	copyFile(pins+"/sum", "go.sum")
	dir := filepath.Dir(copyFile(pins+"/mod", "go.mod"))
	var module struct{ Dir string }
	(&harness.Kluster{Bin: "go"}).Must(ctx, "mod", "download", "-C", dir, "-json", "k8s.io/kubernetes").Decode(&module)
	for _, main := range []string{"cmd/kubelet/kubelet.go", "cmd/kube-apiserver/apiserver.go"} {
		copyFile(filepath.Join(module.Dir, main), main)
	}
	return dir
}

var delve = harness.Module{Path: component.DelveModule, Version: component.DelveVersion, Sum: component.DelveSum}

// stopAt connects a Delve client, and waits until the process stops at a function. Writing to the
// result sends commands to the client.
func (t terminal) stopAt(ctx context.Context, function string) (io.WriteCloser, *gexec.Session) {
	GinkgoHelper()
	stdin, commands, err := os.Pipe()
	Expect(err).NotTo(HaveOccurred())
	defer stdin.Close()
	client := t.start("dlv connect 127.0.0.1:2345"+" --allow-non-terminal-interactive", stdin)
	DeferCleanup(func() { commands.Close(); client.Kill() })
	fmt.Fprintf(commands, "break %s\ncontinue\n", function)
	Eventually(ctx, client.Out, harness.PodTimeout).Should(gbytes.Say(regexp.QuoteMeta(function) + `\(\) .*hits goroutine`))
	return commands, client
}

func (t terminal) attach(ctx context.Context, line string) *gexec.Session {
	GinkgoHelper()
	debug := t.start(line, nil)
	Eventually(ctx, debug, buildTime).Should(Or(gbytes.Say("127.0.0.1:2345"), gexec.Exit()))
	Expect(debug).NotTo(gexec.Exit())
	return debug
}

const (
	inKubelet   = "k8s.io/kubernetes/pkg/kubelet.(*Kubelet).HandlePodCleanups"
	inAPIServer = "k8s.io/apiserver/pkg/registry/generic/registry.(*Store).Update"
)

var _ = Describe("the guide, in a Kubernetes checkout,", harness.ByName, Ordered, ContinueOnFailure, func() {
	var t terminal
	BeforeAll(func(ctx SpecContext) {
		l := create(ctx, "--nodes", "1")
		t = l.terminal(l.kubernetes(ctx))
		Expect(os.Symlink(delve.Build(ctx, "cmd/dlv"), filepath.Join(l.dir, "path/dlv"))).To(Succeed())
		t.run(ctx, 4, "kluster component debug kubelet") // the stock binary is stripped
		t.run(ctx, 0, "kluster component set --debug kubelet=./cmd/kubelet kube-apiserver=./cmd/kube-apiserver")
	}, NodeTimeout(time.Hour))

	DescribeTable("holds a breakpoint for two minutes without a restart", func(ctx SpecContext, name, line, function string) {
		manifests := t.sh(ctx, "cat /etc/kubernetes/manifests/*").Stdout
		debug := t.attach(ctx, line)
		pid := t.pid(ctx, name)
		commands, client := t.stopAt(ctx, function)
		Consistently(ctx, func() string { return t.sh(ctx, "ps -o stat= "+pid).Stdout }, 2*time.Minute, 5*time.Second).Should(HavePrefix("t"))
		fmt.Fprint(commands, "clearall\nexit -c\n")
		Eventually(ctx, client, time.Minute).Should(gexec.Exit(0))
		Eventually(ctx, func() ([]string, error) { return t.NotReady(ctx) }, harness.PodTimeout, time.Second).Should(BeEmpty())
		t.works(ctx)
		Expect(t.pid(ctx, name)).To(Equal(pid))

		Eventually(ctx, debug.Interrupt(), harness.PodTimeout).Should(gexec.Exit(130))
		Expect(t.sh(ctx, "cat /etc/kubernetes/manifests/*; pidof dlv").Stdout).To(Equal(manifests))
		t.isTidy(ctx)
	},
		Entry("in the kubelet", "kubelet", "kluster component debug kubelet", inKubelet),
		Entry("in the API server", "kube-apiserver", "kluster component debug kube-apiserver", inAPIServer),
	)

	It("continues a stopped process when kluster is killed", func(ctx SpecContext) {
		debug := t.attach(ctx, "kluster component debug kubelet")
		pid := t.pid(ctx, "kubelet")
		t.stopAt(ctx, inKubelet)
		debug.Signal(syscall.SIGKILL)
		t.isTidy(ctx)
		t.works(ctx)
		Expect(t.pid(ctx, "kubelet")).To(Equal(pid))
	})
})
