// Package components_test replaces components in running clusters, and debugs them.
package components_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestComponents(t *testing.T) { harness.RunSuite(t, "kluster: local builds of components") }

func init() { harness.GatherOnFailure() }

// createLimit includes building a node image.
var createLimit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

// lab is a cluster under test, and a directory for binaries.
type lab struct {
	*harness.Cluster
	node, dir, ns, busybox string
}

func create(ctx context.Context, args ...string) *lab {
	GinkgoHelper()
	k, name := harness.New(), harness.Name("component")
	DeferCleanup(k.Delete, name)
	return newLab(ctx, k.Create(ctx, name, args...))
}

func newLab(ctx context.Context, c *harness.Cluster) *lab {
	GinkgoHelper()
	l := &lab{Cluster: c, node: c.Name + "-control-plane-1", dir: GinkgoT().TempDir()}
	l.ns, l.busybox = l.Namespace(ctx), l.Image(ctx, "busybox")
	return l
}

func (l *lab) args(args ...string) []string {
	return append(append([]string{"component"}, args...), "--cluster", l.Name)
}

func (l *lab) component(ctx context.Context, args ...string) harness.Result {
	GinkgoHelper()
	return l.Must(ctx, l.args(args...)...)
}

// replaced returns the output of "component list" as NODE/NAME.
func (l *lab) replaced(ctx context.Context) (names []string) {
	GinkgoHelper()
	var all []struct{ Node, Name string }
	l.component(ctx, "list", "-o", "json").Decode(&all)
	for _, r := range all {
		names = append(names, r.Node+"/"+r.Name)
	}
	return names
}

func (l *lab) sh(ctx context.Context, script string) harness.Result {
	return l.Exec(ctx, l.node, "bash", "-c", script)
}

func (l *lab) pid(ctx context.Context, name string) string {
	return strings.TrimSpace(l.sh(ctx, "pidof -s "+name).Stdout)
}

// save writes an executable to the lab's directory.
func (l *lab) save(name, content string) string {
	GinkgoHelper()
	path := filepath.Join(l.dir, name)
	Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
	Expect(os.WriteFile(path, []byte(content), 0o755)).To(Succeed())
	return path
}

// mark is the text that distinguishes a local build from the stock binary.
var mark = "mark-" + rand.Text()

// marked returns NAME=PATH for a copy of a running process's binary that ends with the mark.
func (l *lab) marked(ctx context.Context, name string) string {
	GinkgoHelper()
	return name + "=" + l.save(name, l.MustExec(ctx, l.node, "cat", "/proc/"+l.pid(ctx, name)+"/exe")+mark)
}

// runsMarked reports whether a process of that name runs a marked binary.
func (l *lab) runsMarked(ctx context.Context, name string) bool {
	return l.sh(ctx, fmt.Sprintf(`for pid in $(pidof %s); do tail -c 100 /proc/$pid/exe; done | grep -aq %s`, name, mark)).Code == 0
}

// module writes a Go module with one main package, and returns its directory.
func (l *lab) module(name, main string) string {
	l.save(name+"/go.mod", "module example.com/build\n\ngo 1.24\n")
	return filepath.Dir(l.save(name+"/main.go", main))
}

// compiled builds a module for the nodes, and returns the binary's path.
func (l *lab) compiled(ctx context.Context, name, main string, env ...string) string {
	GinkgoHelper()
	out := filepath.Join(l.dir, name+".bin")
	goTool := harness.Kluster{Bin: "go", Env: append([]string{"GOOS=linux", "CGO_ENABLED=0"}, env...)}
	goTool.Must(ctx, "build", "-C", l.module(name, main), "-o", out, ".")
	return out
}

// wrapper returns a program that creates the file /run/WORD.NAME and then runs the stock binary.
func wrapper(word string) string {
	return `package main
import ("os"; "path"; "syscall")
func main() {
	name := path.Base(os.Args[0])
	os.WriteFile("/run/` + word + `."+name, nil, 0o644)
	panic(syscall.Exec("/var/lib/kubelet/kluster/components/stock/"+name, os.Args, os.Environ()))
}`
}

// works checks that a new pod starts and resolves a name.
func (l *lab) works(ctx context.Context) {
	GinkgoHelper()
	l.FinishPod(ctx, l.ns, harness.Pod("p-"+strings.ToLower(rand.Text()), "", harness.Command(l.busybox, "sh", "-c",
		"for i in $(seq 30); do nslookup kubernetes.default.svc.cluster.local. && exit; sleep 1; done; exit 1")))
}

// isTidy checks that no change is pending and no temporary file is left in the node.
func (l *lab) isTidy(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, func() string {
		return l.sh(ctx, `ls -d /var/lib/kubelet/kluster/{layers/staged*,before-build*} /etc/kubernetes/manifests/{.*.next,kluster-probe.yaml}
			nft list tables | grep kluster-restart; crictl pods --quiet --state ready --name kluster-probe`).Stdout
	}, harness.PodTimeout, time.Second).Should(BeEmpty())
}

func (l *lab) restartNode(ctx context.Context) {
	GinkgoHelper()
	began := time.Now()
	l.Must(ctx, "restart", l.Name)
	l.AwaitNode(ctx, l.node, began, harness.PodTimeout)
}
