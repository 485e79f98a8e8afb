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
	"github.com/kluster-project/kluster/internal/fault/faultspec"
)

// guardProcess is a handle to a guard, the background process that applies and undoes a fault.
type guardProcess struct {
	answers io.ReadCloser
	// stop asks the process to undo its fault and exit.
	stop func()
	// ended is closed when the process exits.
	ended <-chan struct{}
}

// GuardArgs are the arguments that make kluster run [Guard]. The process reads the fault from
// standard input and writes its status to file descriptor GuardAnswers. The cluster name is
// appended to the arguments only to identify the process in ps output.
var GuardArgs = []string{"fault", "guard"}

// GuardAnswers is the file descriptor on which a guard process reports its status. Standard output
// is not used, because writing to it after the parent exits would kill the guard with SIGPIPE.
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
	// Wait for the guard in the background, so that it does not become a zombie process.
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait()
	}()
	return guardProcess{answers: answers, stop: func() { _ = cmd.Process.Signal(syscall.SIGTERM) }, ended: ended}, nil
}
