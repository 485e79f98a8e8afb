package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// Kluster is the binary under test, with its own kubeconfig file.
type Kluster struct {
	Bin        string
	Kubeconfig string
	// Env holds additional environment variables as "K=V".
	Env []string
}

// New returns a Kluster with its own kubeconfig path in the spec's temporary directory. New does
// not create the file.
func New() *Kluster {
	ginkgo.GinkgoHelper()
	bin, err := Binary()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return &Kluster{Bin: bin, Kubeconfig: filepath.Join(ginkgo.GinkgoT().TempDir(), "kubeconfig")}
}

// Config writes a temporary config file and returns the "kluster create" arguments that select it.
// The file is removed after the spec.
func Config(text string) []string {
	ginkgo.GinkgoHelper()
	file := filepath.Join(ginkgo.GinkgoT().TempDir(), "cluster.yaml")
	gomega.Expect(os.WriteFile(file, []byte(text), 0o600)).To(gomega.Succeed())
	return []string{"--config", file}
}

// CacheDir returns kluster's cache directory, for specs that run kluster with a different HOME.
func CacheDir() string {
	ginkgo.GinkgoHelper()
	if dir := os.Getenv("KLUSTER_CACHE"); dir != "" {
		return dir
	}
	dir, err := os.UserCacheDir()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return filepath.Join(dir, "kluster")
}

// Result is the outcome of a finished command.
type Result struct {
	Args           []string
	Stdout, Stderr string
	// Code is the exit status, or -1 if the command did not start or was killed by a signal.
	Code int
	Took time.Duration
	// PeakMemory is the largest resident size of the process, in bytes.
	PeakMemory int64
}

// String returns the command, exit status and output, for failure messages.
func (r Result) String() string {
	return fmt.Sprintf("%s: exit status %d after %s\n--- stdout\n%s\n--- stderr\n%s",
		strings.Join(r.Args, " "), r.Code, r.Took.Round(time.Millisecond), r.Stdout, r.Stderr)
}

// Decode unmarshals stdout as JSON into v, ignoring unknown fields.
func (r Result) Decode(v any) {
	ginkgo.GinkgoHelper()
	gomega.Expect(json.Unmarshal([]byte(r.Stdout), v)).To(gomega.Succeed(), "%s", r)
}

// Lines returns the lines of stdout.
func (r Result) Lines() []string {
	if text := strings.TrimSpace(r.Stdout); text != "" {
		return strings.Split(text, "\n")
	}
	return nil
}

// KeptSnapshot returns the file that "e2e run --keep-failed" has saved, and removes it after the spec.
func (r Result) KeptSnapshot() string {
	ginkgo.GinkgoHelper()
	_, rest, _ := strings.Cut(r.Stderr, "kluster create --from ")
	file, _, _ := strings.Cut(rest, "\n")
	gomega.Expect(file).To(gomega.BeARegularFile(), "%s", r)
	ginkgo.DeferCleanup(os.Remove, filepath.Dir(file))
	ginkgo.DeferCleanup(os.Remove, file)
	return file
}

// Run runs kluster and waits for it to exit. When ctx is done, kluster is interrupted so that it
// can clean up, and killed a minute later.
func (k *Kluster) Run(ctx context.Context, args ...string) Result {
	return k.RunIn(ctx, nil, args...)
}

// RunIn is like Run, with stdin.
func (k *Kluster) RunIn(ctx context.Context, stdin io.Reader, args ...string) Result {
	p, err := k.Start(ctx, stdin, args...)
	if err != nil {
		return Result{Args: append([]string{k.Bin}, args...), Code: -1, Stderr: err.Error()}
	}
	return p.Wait()
}

// Must is like Run, but fails the spec if the command fails.
func (k *Kluster) Must(ctx context.Context, args ...string) Result {
	ginkgo.GinkgoHelper()
	r := k.Run(ctx, args...)
	gomega.Expect(r.Code).To(gomega.Equal(0), "%s", r)
	return r
}

// Process is a running kluster process.
type Process struct {
	cmd            *exec.Cmd
	stdout, stderr bytes.Buffer
	began          time.Time
}

// Start starts kluster in the background. The caller must call Wait on the result.
func (k *Kluster) Start(ctx context.Context, stdin io.Reader, args ...string) (*Process, error) {
	p := &Process{cmd: exec.CommandContext(ctx, k.Bin, args...), began: time.Now()}
	p.cmd.Env = append(append(os.Environ(), "KUBECONFIG="+k.Kubeconfig), k.Env...)
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = stdin, &p.stdout, &p.stderr
	p.cmd.Cancel = func() error { return p.cmd.Process.Signal(os.Interrupt) }
	p.cmd.WaitDelay = time.Minute
	return p, p.cmd.Start()
}

// Signal sends a signal to the process.
func (p *Process) Signal(s syscall.Signal) error { return p.cmd.Process.Signal(s) }

// Wait waits for the process to exit.
func (p *Process) Wait() Result {
	err := p.cmd.Wait()
	r := Result{
		Args: p.cmd.Args, Stdout: p.stdout.String(), Stderr: p.stderr.String(),
		Code: p.cmd.ProcessState.ExitCode(), Took: time.Since(p.began),
	}
	if usage, ok := p.cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		r.PeakMemory = usage.Maxrss * 1024
	}
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		r.Stderr += "\n" + err.Error()
	}
	return r
}
