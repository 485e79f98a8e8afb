package podagent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// idVariable is the environment variable that tags a command and its descendants.
const idVariable = "KLUSTER_EXEC="

// notFound is the shell's exit status for "command not found".
const notFound = 127

// execIn execs a command in dir. args has the form "[NAME=VALUE...] -- COMMAND...". This is needed
// because the Kubernetes exec API cannot set the environment or working directory.
func execIn(id, dir string, args []string) error {
	i := slices.Index(args[:len(args)-1], "--")
	if i < 0 {
		return errors.New("usage: kluster-node pod exec ID DIR [NAME=VALUE ...] -- COMMAND")
	}
	errs := []error{joinCgroups(), os.Chdir(dir)}
	for _, pair := range append([]string{idVariable + id}, args[:i]...) {
		name, value, _ := strings.Cut(pair, "=")
		errs = append(errs, os.Setenv(name, value))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return execute(args[i+1:])
}

// execute replaces this process with a command. It first removes the environment variables that
// point to the host cluster's API server.
func execute(args []string) error {
	binary, err := exec.LookPath(args[0])
	if err != nil {
		return failure.With(err, failure.Exit(notFound))
	}
	env := slices.DeleteFunc(os.Environ(), func(pair string) bool {
		return strings.HasPrefix(pair, "KUBERNETES_SERVICE_") || strings.HasPrefix(pair, "KUBERNETES_PORT")
	})
	return fmt.Errorf("starting %s: %w", binary, syscall.Exec(binary, args, env))
}

// cancel kills a command and waits for it to exit. This is needed because Kubernetes keeps the
// command running after the exec client disconnects.
func cancel(ctx context.Context, id string) error {
	return wait.Poll(ctx, wait.Steady(pollInterval), func(context.Context) (bool, error) { return killMarked(id) == 0, nil })
}

func killMarked(id string) (killed int) {
	all, _ := filepath.Glob("/proc/[0-9]*/environ") // the pattern is valid
	for _, file := range all {
		env, _ := os.ReadFile(file) // the process may have exited
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && bytes.Contains(env, []byte(idVariable+id+"\x00")) && unix.Kill(pid, unix.SIGKILL) == nil {
			killed++
		}
	}
	return killed
}

// crash simulates a power failure: it brings the VXLAN interface down and kills every process
// except the unkillable PID 1. Deleting the pod instead would allow a graceful shutdown.
func crash() error {
	if link, err := netlink.LinkByName(nodespec.OverlayLink); err == nil {
		if err := netlink.LinkSetDown(link); err != nil {
			return err
		}
	}
	return unix.Kill(-1, unix.SIGKILL)
}
