package runner

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// errNoGuard is returned because the suite's watchdog is not implemented on Windows.
var errNoGuard = errors.New("e2e suites are not supported on native Windows, where they could outlive kluster; use WSL 2")

// guard is a stub on Windows.
type guard struct{}

func newGuard(time.Duration, *os.File) (*guard, error) { return nil, errNoGuard }

func (*guard) start(*exec.Cmd) error { return errNoGuard }

func (*guard) signal(syscall.Signal) {}

func (*guard) end() {}
