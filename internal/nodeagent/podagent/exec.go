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

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
)

// idVariable marks a command and all that it starts.
const idVariable = "KLUSTER_EXEC="

// notFound is a shell's exit code for a program that it does not find.
const notFound = 127

// become runs "[NAME=VALUE...] -- COMMAND..." in a folder: Kubernetes takes the command alone.
func become(id, dir string, args []string) error {
	i := slices.Index(args[:len(args)-1], "--")
	if i < 0 {
		return errors.New("usage: kluster-node pod exec ID FOLDER [NAME=VALUE ...] -- COMMAND")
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

// execute replaces this process. The command does not hear of the host cluster's API.
func execute(args []string) error {
	program, err := exec.LookPath(args[0])
	if err != nil {
		return failure.With(err, failure.Exit(notFound))
	}
	env := slices.DeleteFunc(os.Environ(), func(pair string) bool {
		return strings.HasPrefix(pair, "KUBERNETES_SERVICE_") || strings.HasPrefix(pair, "KUBERNETES_PORT")
	})
	return fmt.Errorf("starting %s: %w", program, syscall.Exec(program, args, env))
}

// cancel kills a command, which Kubernetes lets run when its client goes, and waits for its end.
func cancel(ctx context.Context, id string) error {
	for killMarked(id) > 0 {
		if !wait.For(ctx, look) {
			return context.Cause(ctx)
		}
	}
	return nil
}

func killMarked(id string) (killed int) {
	all, _ := filepath.Glob("/proc/[0-9]*/environ") // the pattern is right
	for _, file := range all {
		env, _ := os.ReadFile(file) // it may have ended
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && bytes.Contains(env, []byte(idVariable+id+"\x00")) && unix.Kill(pid, unix.SIGKILL) == nil {
			killed++
		}
	}
	return killed
}

// crash is a power cut for the node's peers and programs: a deleted pod would get time to say
// goodbye. Only the first process cannot be killed from inside.
func crash() error {
	if link, err := netlink.LinkByName(nodespec.OverlayLink); err == nil {
		if err := netlink.LinkSetDown(link); err != nil {
			return err
		}
	}
	return unix.Kill(-1, unix.SIGKILL)
}
