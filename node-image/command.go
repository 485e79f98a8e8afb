package nodeimage

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/host"
)

// CommandError is a program that ended badly, with the end of what it wrote.
type CommandError struct {
	Command string
	Err     error
	Output  string
}

func (e *CommandError) Error() string {
	return fmt.Sprintf("%s: %v\n%s", e.Command, e.Err, e.Output)
}

func (e *CommandError) Unwrap() error { return e.Err }

type (
	// NetworkError is a server that could not be reached or did not deliver.
	NetworkError = download.NetworkError
	// StatusError is an HTTP status other than success, such as "404 Not Found".
	StatusError = download.StatusError
	// ChecksumError is an input that does not match its checksum.
	ChecksumError = download.ChecksumError
)

// RunCommand runs cmd and all it starts, killed together when ctx ends.
// network names what the program talks to, for the error.
func RunCommand(ctx context.Context, cmd *exec.Cmd, network string) error {
	out, ok := cmd.Stderr.(said)
	if !ok {
		out = &Tail{}
	}
	if cmd.Stdout == nil {
		cmd.Stdout = out
	}
	cmd.Stderr = out
	err := host.Together(cmd).Run()
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return classify(&CommandError{Command: cmd.Args[0], Err: err, Output: distinct(out.String())}, network)
}

// said keeps what a program writes, for an error.
type said interface {
	io.Writer
	String() string
}

// distinct leaves out lines that were there before: programs that try again
// say the same again.
func distinct(text string) string {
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

// classify finds the well-known causes in what a program wrote.
func classify(err *CommandError, network string) error {
	for _, c := range []struct {
		words []string
		wrap  func(error) error
	}{
		{diskWords, func(err error) error { return &DiskFullError{Err: err} }},
		{checksumWords, func(err error) error { return &ChecksumError{What: "what " + network + " sent", Err: err} }},
		{networkWords, func(err error) error { return &NetworkError{What: network, Err: err} }},
		{[]string{"unable to pick chroot mode"}, func(error) error {
			return &HostError{Reason: "mmdebstrap cannot work without root", Remedy: "install the package uidmap"}
		}},
	} {
		if hasOne(err.Output, c.words) {
			return c.wrap(err)
		}
	}
	return err
}

var (
	diskWords     = []string{"no space left on device", "No space left on device", "disk quota exceeded", "Disk quota exceeded"}
	checksumWords = []string{"SECURITY ERROR", "checksum mismatch", "missing go.sum entry", "Hash Sum mismatch", "The following signatures were invalid", "NO_PUBKEY"}
	networkWords  = []string{"dial tcp", "no such host", "connection refused", "i/o timeout", "TLS handshake timeout", "proxyconnect tcp", "Could not resolve", "Could not connect", "Connection failed", "Temporary failure resolving", "Unable to connect", "module lookup disabled by GOPROXY=off", "server response:"}
)

// SaysDiskFull reports whether a program complains of a full disk.
func SaysDiskFull(s string) bool { return hasOne(s, diskWords) }

func hasOne(text string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(text, w) })
}

// Tail keeps the last few kilobytes written to it.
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
	b := t.buf
	if len(b) > tailSize {
		b = b[len(b)-tailSize:]
	}
	return strings.TrimSpace(string(b))
}

// HostError is something the machine lacks.
type HostError struct{ Reason, Remedy string }

func (e *HostError) Error() string { return e.Reason + ": " + e.Remedy }

// ExitCode is that of an unfit host.
func (e *HostError) ExitCode() int { return ExitUnfit }

// The exit codes that errors here ask for.
const (
	exitBadInput = 2
	ExitUnfit    = 4
)

// DiskFullError is a full disk under the cache.
type DiskFullError struct{ Err error }

func (e *DiskFullError) Error() string {
	return "disk is full (a node image needs about 6 GB below the cache and temporary folders): " + e.Err.Error()
}

func (e *DiskFullError) Unwrap() error { return e.Err }

// ExitCode is that of an unfit host.
func (e *DiskFullError) ExitCode() int { return ExitUnfit }

// Counter counts what is written to it.
type Counter struct{ N int64 }

func (c *Counter) Write(p []byte) (int, error) {
	c.N += int64(len(p))
	return len(p), nil
}
