// Package windows_test runs kluster's Windows binary and unit tests under Wine.
package windows_test

import (
	"context"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestWindows(t *testing.T) { harness.RunSuite(t, "kluster: Windows") }

const root = "../.."

// limit includes installing Wine and compiling for Windows.
var limit = NodeTimeout(time.Hour)

// wine is the absolute path of hack/wine.sh.
var wine string

// forWindows runs a command in the repository, with Go set to compile for Windows.
func forWindows(ctx context.Context, args ...string) {
	GinkgoHelper()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "GOOS=windows", "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s", out)
}

// onWindows returns a path of this host as Wine's programs see it.
func onWindows(path string) string { return "Z:" + strings.ReplaceAll(path, "/", `\`) }

var _ = BeforeSuite(func(ctx SpecContext) {
	var err error
	wine, err = filepath.Abs(root + "/hack/wine.sh")
	Expect(err).NotTo(HaveOccurred())
	// Wine's services would otherwise inherit the first program's output, and keep it open.
	Expect(exec.CommandContext(ctx, wine, "server", "--persistent").Run()).To(Succeed())
	DeferCleanup(func(ctx SpecContext) error { return exec.CommandContext(ctx, wine, "server", "--kill").Run() })
	Expect(exec.CommandContext(ctx, wine, "wineboot").Run()).To(Succeed())
}, limit)

var _ = It("passes the client's unit tests", func(ctx SpecContext) {
	forWindows(ctx, "hack/client-test.sh", "-exec", wine)
}, limit)

// newKluster returns kluster.exe, with its files in dir and Docker on a loopback port.
func newKluster(ctx SpecContext, dir string) *harness.Kluster {
	GinkgoHelper()
	forWindows(ctx, "go", "build", "-o", dir, "./cmd/kluster")
	script := filepath.Join(dir, "kluster")
	Expect(os.WriteFile(script, []byte("#!/bin/sh\nexec '"+wine+`' "$0.exe" "$@"`), 0o700)).To(Succeed())
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	Expect(err).NotTo(HaveOccurred())
	return &harness.Kluster{Bin: script, Kubeconfig: onWindows(dir + "/config"), Env: []string{
		"DOCKER_HOST=" + harness.SpecEngine(ctx).ServeOn(listener),
		"KLUSTER_CACHE=" + onWindows(dir+"/cache"),
	}}
}

// config has a fixed subnet, because net.InterfaceAddrs fails under Wine 10 on hosts with IPv6 routes.
const config = `{apiVersion: kluster.dev/v1alpha1, kind: Cluster, networking: {nodeSubnet: 10.213.7.0/24}}`

const existing = `{kind: Config, apiVersion: v1, contexts: [{name: mine, context: {cluster: mine}}]}`

func contextsIn(dir string) []string {
	GinkgoHelper()
	kubeconfig, err := clientcmd.LoadFromFile(dir + "/config")
	Expect(err).NotTo(HaveOccurred())
	var names []string
	for name := range kubeconfig.Contexts {
		names = append(names, name)
	}
	return names
}

var _ = It("creates, uses and deletes a cluster and a pool", func(ctx SpecContext) {
	dir, name := GinkgoT().TempDir(), harness.Name("windows")
	harness.New().Must(ctx, "build", "node-image") // compiling it needs Linux
	archive, err := harness.ProgramImage(ctx, dir, "windows/app:1", "package main\nfunc main() {}")
	Expect(err).NotTo(HaveOccurred())
	Expect(os.WriteFile(dir+"/config", []byte(existing), 0o600)).To(Succeed())
	k, file := newKluster(ctx, dir), onWindows(harness.Config(config)[1])

	By("creating a cluster beside an existing context")
	DeferCleanup(harness.New().Delete, name)
	k.Must(ctx, "create", name, "--config", file)
	Expect(contextsIn(dir)).To(ConsistOf("mine", "kluster-"+name))

	By("loading an image from standard input")
	in, err := os.Open(archive)
	Expect(err).NotTo(HaveOccurred())
	defer in.Close()
	Expect(k.RunIn(ctx, in, "load", "--cluster", name, "--archive", "-")).To(HaveField("Code", 0))
	Expect(k.Must(ctx, "exec", name+"-control-plane-1", "--", "crictl", "images").Stdout).To(ContainSubstring("windows/app"))

	By("resetting")
	k.Must(ctx, "kubectl", "--cluster", name, "--", "create", "configmap", "added")
	k.Must(ctx, "reset", "--cluster", name)
	Expect(k.Must(ctx, "kubectl", "--cluster", name, "--", "get", "configmaps").Stdout).NotTo(ContainSubstring("added"))
	k.Must(ctx, "export", "logs", "--cluster", name, onWindows(dir+"/logs"))
	Expect(dir + "/logs/index.html").To(BeARegularFile())
	k.Must(ctx, "delete", name)
	Expect(contextsIn(dir)).To(ConsistOf("mine"))

	By("running twice on a pool's cluster")
	DeferCleanup(func(ctx SpecContext) { k.Must(ctx, "pool", "delete", "--all", "--force") })
	for range 2 { // the second run fails unless the cluster was reset
		k.Must(ctx, "pool", "run", "--config", file, "--size", "1", "--", onWindows(dir+"/kluster.exe"), "kubectl", "--", "create", "configmap", "added")
	}
	pooled := k.Must(ctx, "pool", "delete", "--all").Lines()
	Expect(pooled).To(HaveLen(1))

	e := harness.SpecEngine(ctx)
	Expect(e.Leftovers(ctx, name)).To(BeEmpty())
	Expect(e.Leftovers(ctx, pooled[0])).To(BeEmpty())
	for _, pattern := range []string{"*.lock", ".*", "cache/tmp/*"} {
		Expect(fs.Glob(os.DirFS(dir), pattern)).To(BeEmpty())
	}
}, limit)
