// Package docs_test runs the commands in the manual, as a new user would. The quick start runs on
// the shared container engine. The examples delete all clusters, so they get a private engine and
// an empty home directory.
package docs_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestDocs(t *testing.T) { harness.RunSuite(t, "kluster: the quick start and the examples") }

// limit is the timeout of one example.
const limit = time.Hour

// account simulates a new user who has only kluster, its cache and a private container engine.
type account struct {
	*harness.Room
	env []string
}

func newAccount(ctx context.Context) *account {
	GinkgoHelper()
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	a := &account{Room: harness.NewRoom(ctx)}
	Expect(os.Symlink(bin, a.Path("bin/kluster"))).To(Succeed())
	a.env = []string{
		"HOME=" + a.Path("home"), "PATH=" + a.Path("bin") + ":" + os.Getenv("PATH"),
		"DOCKER_HOST=unix://" + a.Path("sock"), "KLUSTER_CACHE=" + harness.CacheDir(),
	}
	return a
}

// provideImages gives the account's engine the node image and the sample application.
func (a *account) provideImages(ctx context.Context) {
	GinkgoHelper()
	out, err := exec.CommandContext(ctx, "go", "env", "GOCACHE", "GOMODCACHE").Output()
	Expect(err).NotTo(HaveOccurred())
	caches := strings.Fields(string(out))
	a.env = append(a.env, "GOCACHE="+caches[0], "GOMODCACHE="+caches[1])
	a.must(ctx, "the node image", "kluster build node-image", outside)
	a.pack(ctx)
}

// A command runs either inside the isolated harness.Room, which holds the clusters, or outside it,
// where Go modules and Debian packages are available.
const (
	inside  = true
	outside = false
)

// run runs a shell command in the account's home directory.
func (a *account) run(ctx context.Context, line string, where bool) (output string, err error) {
	args := slices.Concat([]string{"env"}, a.env, []string{"bash", "-euo", "pipefail", "-c", "cd\n" + line})
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	if where == inside {
		cmd = a.Command(ctx, slices.Insert(args, 1, "-i")...)
	}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = time.Minute
	err = cmd.Run()
	return out.String(), err
}

// must is like run, but fails the spec if the command fails.
func (a *account) must(ctx context.Context, about, line string, where bool) {
	GinkgoHelper()
	if line == "" {
		return
	}
	output, err := a.run(ctx, line, where)
	Expect(err).NotTo(HaveOccurred(), "%s: %s\n%s", about, line, output)
}

// web is the source of the sample application that stands in for the user's own.
const web = `package main

import "net/http"

func main() {
	panic(http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("my app"))
	})))
}
`

// pack builds an image of the sample application, loads it into the account's engine and saves it
// as app.tar.
func (a *account) pack(ctx context.Context) {
	GinkgoHelper()
	archive, err := harness.ProgramImage(ctx, a.Path("empty"), "my/app:dev", web)
	Expect(err).NotTo(HaveOccurred())
	Expect(os.Rename(archive, a.Path("home/app.tar"))).To(Succeed())
	a.must(ctx, "the reader's image", "docker load --input app.tar", inside)
}
