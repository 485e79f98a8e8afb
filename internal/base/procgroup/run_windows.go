package procgroup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

func run(ctx context.Context, cmd *exec.Cmd, grace time.Duration) (int, error) {
	job, err := newJob()
	if err != nil {
		return 0, fmt.Errorf("creating a job object: %w", err)
	}
	defer windows.CloseHandle(job) //nolint:errcheck // it kills the remaining processes
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	if err := assign(job, cmd.Process.Pid); err != nil {
		return 0, errors.Join(fmt.Errorf("adding the command to a job object: %w", err), cmd.Process.Kill(), cmd.Wait())
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	var kill <-chan time.Time
	for canceled := ctx.Done(); ; {
		select {
		case err := <-exited:
			if cmd.ProcessState == nil {
				return 0, err
			}
			return cmd.ProcessState.ExitCode(), nil
		case <-signals:
			signals, kill = nil, time.After(grace)
			continue
		case <-kill:
		case <-canceled:
			canceled = nil
		}
		_ = windows.TerminateJobObject(job, 1) // the processes may have exited
	}
}

// newJob returns a job object whose processes end when it is closed, or when this process dies.
func newJob() (windows.Handle, error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return 0, err
	}
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	_, err = windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	if err != nil {
		return 0, errors.Join(err, windows.CloseHandle(job))
	}
	return job, nil
}

func assign(job windows.Handle, pid int) error {
	process, err := windows.OpenProcess(windows.PROCESS_SET_QUOTA|windows.PROCESS_TERMINATE, false, uint32(pid))
	if err != nil {
		return err
	}
	defer windows.CloseHandle(process) //nolint:errcheck // the job keeps its own reference
	err = windows.AssignProcessToJobObject(job, process)
	if event, _ := windows.WaitForSingleObject(process, 0); event == windows.WAIT_OBJECT_0 { // it has exited already
		return nil
	}
	return err
}
