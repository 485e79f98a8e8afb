package nodeimage

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/host"
)

// CommandError reports a failed command and includes the end of its output.
type CommandError struct {
	Command string
	Err     error
	Output  string
}

func (e *CommandError) Error() string {
	return fmt.Sprintf("%s: %v\n%s", e.Command, e.Err, e.Output)
}

func (e *CommandError) Unwrap() error { return e.Err }

// RunCommand runs cmd, and kills it and its child processes when ctx is done. The last argument
// names the server that cmd contacts, for use in network error messages.
func RunCommand(ctx context.Context, cmd *exec.Cmd, network string) error {
	out, ok := cmd.Stderr.(outputBuffer)
	if !ok {
		out = &Tail{}
	}
	if cmd.Stdout == nil {
		cmd.Stdout = out
	}
	cmd.Stderr = out
	err := host.InProcessGroup(cmd).Run()
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return classify(&CommandError{Command: cmd.Args[0], Err: err, Output: uniqueLines(out.String())}, network)
}

// outputBuffer captures a command's output for error messages.
type outputBuffer interface {
	io.Writer
	String() string
}

// uniqueLines removes duplicate lines, which commands print when they retry.
func uniqueLines(text string) string {
	seen := map[string]bool{}
	var lines []string
	for _, line := range strings.Split(text, "\n") {
		if key := strings.TrimSpace(line); key == "" || !seen[key] {
			seen[key] = true
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

// classify returns a more specific error if the command's output shows a known cause.
func classify(err *CommandError, network string) error {
	switch {
	case SaysDiskFull(err.Output):
		return &DiskFullError{Err: err}
	case containsAny(err.Output, checksumWords):
		return &download.ChecksumError{What: "a download from " + network, Err: err}
	case containsAny(err.Output, networkWords):
		return &download.NetworkError{What: network, Err: err}
	case strings.Contains(err.Output, "unable to pick chroot mode"):
		return &HostError{Reason: "mmdebstrap cannot run without root privileges", Remedy: "install the uidmap package"}
	}
	return err
}

var (
	diskWords     = []string{"no space left on device", "No space left on device", "disk quota exceeded", "Disk quota exceeded"}
	checksumWords = []string{"SECURITY ERROR", "checksum mismatch", "missing go.sum entry", "Hash Sum mismatch", "The following signatures were invalid", "NO_PUBKEY"}
	networkWords  = []string{"dial tcp", "no such host", "connection refused", "i/o timeout", "TLS handshake timeout", "proxyconnect tcp", "Could not resolve", "Could not connect", "Connection failed", "Temporary failure resolving", "Unable to connect", "module lookup disabled by GOPROXY=off", "server response:"}
)

// SaysDiskFull reports whether command output mentions a full disk or an exceeded quota.
func SaysDiskFull(s string) bool { return containsAny(s, diskWords) }

func containsAny(text string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(text, w) })
}

// Tail is an io.Writer that keeps only the last few kilobytes written.
type Tail struct{ buf []byte }

const tailSize = 4096

func (t *Tail) Write(p []byte) (int, error) {
	t.buf = append(t.buf, p...)
	if len(t.buf) > 2*tailSize {
		t.buf = append([]byte(nil), t.buf[len(t.buf)-tailSize:]...)
	}
	return len(p), nil
}

func (t *Tail) String() string {
	return strings.TrimSpace(string(t.buf[max(0, len(t.buf)-tailSize):]))
}

// HostError reports a requirement that the host does not meet.
type HostError struct{ Reason, Remedy string }

func (e *HostError) Error() string { return e.Reason + ": " + e.Remedy }

// ExitCode returns the exit status for an unsupported host.
func (e *HostError) ExitCode() int { return ExitUnfit }

// Exit statuses of this package's errors.
const (
	exitBadInput = 2
	ExitUnfit    = 4
)

// DiskFullError reports that the disk ran out of space during a build.
type DiskFullError struct{ Err error }

func (e *DiskFullError) Error() string {
	return "disk is full (building a node image needs about 6 GB in the cache and temporary directories): " + e.Err.Error()
}

func (e *DiskFullError) Unwrap() error { return e.Err }

// ExitCode returns the exit status for an unsupported host.
func (e *DiskFullError) ExitCode() int { return ExitUnfit }

// Counter is an io.Writer that counts and discards bytes.
type Counter struct{ N int64 }

func (c *Counter) Write(p []byte) (int, error) {
	c.N += int64(len(p))
	return len(p), nil
}
