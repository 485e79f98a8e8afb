// Package readme_test runs the examples in README.md in order, as a new user would: with a private
// engine and an empty home directory.
package readme_test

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

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

func TestReadme(t *testing.T) { harness.RunSuite(t, "kluster: the examples of README.md") }

// limit bounds an example, for one that hangs.
const limit = time.Hour

// account is a user of the room's engine who has nothing but kluster and its cache.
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
	out, err := exec.CommandContext(ctx, "go", "env", "GOCACHE", "GOMODCACHE").Output()
	Expect(err).NotTo(HaveOccurred())
	caches := strings.Fields(string(out))
	a.env = []string{
		"HOME=" + a.Path("home"), "PATH=" + a.Path("bin") + ":" + os.Getenv("PATH"),
		"DOCKER_HOST=unix://" + a.Path("sock"), "KLUSTER_CACHE=" + harness.CacheDir(),
		"GOCACHE=" + caches[0], "GOMODCACHE=" + caches[1],
	}
	return a
}

// A line runs inside the room, where the clusters are, or outside, where Go modules and Debian
// packages are available.
const (
	inside  = true
	outside = false
)

// run runs a line of a shell in the account's home.
func (a *account) run(ctx context.Context, line string, where bool) (said string, err error) {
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

// must is run for lines that have to succeed.
func (a *account) must(ctx context.Context, about, line string, where bool) {
	GinkgoHelper()
	if line == "" {
		return
	}
	said, err := a.run(ctx, line, where)
	Expect(err).NotTo(HaveOccurred(), "%s: %s\n%s", about, line, said)
}

// web is the reader's own application.
const web = `package main

import "net/http"

func main() {
	panic(http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("my app"))
	})))
}
`

// pack gives the account an image of web in its engine, and an archive of it.
func (a *account) pack(ctx context.Context) {
	GinkgoHelper()
	archive, err := harness.ProgramImage(ctx, a.Path("empty"), "my/app:dev", web)
	Expect(err).NotTo(HaveOccurred())
	Expect(os.Rename(archive, a.Path("home/app.tar"))).To(Succeed())
	a.must(ctx, "the reader's image", "docker load --input app.tar", inside)
}

// text is the repository's README.md.
func text() string {
	GinkgoHelper()
	data, err := os.ReadFile("../../../README.md")
	Expect(err).NotTo(HaveOccurred())
	return string(data)
}

// block is what stands between the first line that is begin and the next fence.
func block(text, begin string) string {
	_, text, _ = strings.Cut(text, "\n"+begin+"\n")
	text, _, _ = strings.Cut(text, "\n```")
	return text
}

// commands are the lines that begin with a prompt, without their comments.
func commands(block string) []string {
	var found []string
	for line := range strings.Lines(block) {
		if line, ok := strings.CutPrefix(line, "$ "); ok {
			line, _, _ = strings.Cut(line, "  #")
			found = append(found, strings.TrimSpace(line))
		}
	}
	return found
}
