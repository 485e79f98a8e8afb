package fault

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// guardProcess is a handle to a guard, the background process that applies and undoes a fault.
type guardProcess struct {
	answers io.ReadCloser
	// stop asks the process to undo its fault and exit.
	stop func()
	// ended is closed when the process exits.
	ended <-chan struct{}
}

// GuardArgs are the kluster arguments that start a fault's background process; see [Guard]. The
// process reads the fault from stdin. The cluster name is appended only so that ps shows it.
var GuardArgs = []string{"fault", "guard"}

// GuardAnswers is the file descriptor on which a fault's background process reports its status. If
// it used stdout, a write after the parent has exited would kill the process with SIGPIPE.
const GuardAnswers = 3

// startGuardProcess starts the background kluster process that applies a fault and later undoes it.
// The process runs in a new session, so that terminal signals do not reach it.
func startGuardProcess(env *cluster.Env, order []byte) (guardProcess, error) {
	if env.Binary == "" {
		return guardProcess{}, failure.New("kluster binary not found; this kind of fault needs a background kluster process to undo it",
			failure.Exit(failure.CodeHost), failure.Hint("install kluster in a directory on your PATH"))
	}
	var guarded faultspec.Active
	if err := json.Unmarshal(order, &guarded); err != nil {
		return guardProcess{}, fmt.Errorf("decoding the fault: %w", err)
	}
	answers, theirs, err := os.Pipe()
	if err != nil {
		return guardProcess{}, fmt.Errorf("starting the background process for the fault: %w", err)
	}
	defer theirs.Close()
	cmd := env.Background(append(slices.Clone(GuardArgs), guarded.Cluster)...)
	cmd.Stdin = bytes.NewReader(order)
	cmd.ExtraFiles = []*os.File{theirs}
	if err := cmd.Start(); err != nil {
		answers.Close()
		return guardProcess{}, fmt.Errorf("starting the background process for the fault: %w", err)
	}
	// Reap the child process when it exits.
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait()
	}()
	return guardProcess{answers: answers, stop: func() { _ = cmd.Process.Signal(syscall.SIGTERM) }, ended: ended}, nil
}
