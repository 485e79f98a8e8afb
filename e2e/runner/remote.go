package runner

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// Remote is another machine on which a suite runs.
type Remote interface {
	// Run runs a command in the suite's directory. It returns when the command exits or ctx is done.
	Run(ctx context.Context, args []string, output io.Writer) error
	// Interrupt sends SIGINT to the suite's processes.
	Interrupt(ctx context.Context) error
	// TakeFile returns the content of a file in the suite's directory, and removes the file.
	TakeFile(ctx context.Context, name string) ([]byte, error)
}

// remoteTimeout limits the calls that must also work after the run was interrupted.
const remoteTimeout = time.Minute

// outputDir returns where the binary must write its report, for fetchReport to find it in dir.
func (p Program) outputDir(dir string) string {
	if p.Remote != nil {
		return "."
	}
	return dir
}

// fetchReport returns the path of Ginkgo's report in dir. The file does not exist if Ginkgo wrote none.
func (p Program) fetchReport(ctx context.Context, dir string) string {
	file := filepath.Join(dir, ginkgoReport)
	if p.Remote == nil {
		return file
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), remoteTimeout)
	defer cancel()
	if data, err := p.Remote.TakeFile(ctx, ginkgoReport); err == nil {
		_ = os.WriteFile(file, data, 0o600) // the reader reports a missing file
	}
	return file
}

// startRemote starts a command on a Remote. Killing it only disconnects, because the machine is temporary.
func startRemote(ctx context.Context, remote Remote, args []string, log io.Writer) process {
	ctx, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	exited := make(chan error, 1)
	go func() { exited <- remote.Run(ctx, args, log) }()

	signal := func(s syscall.Signal) {
		if s == syscall.SIGKILL {
			disconnect()
			return
		}
		ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
		defer cancel()
		if err := remote.Interrupt(ctx); err != nil && !errors.Is(err, context.Canceled) {
			disconnect() // the suite would not stop by itself
		}
	}
	return process{exited: exited, signal: signal, end: disconnect}
}
