//go:build unix

package procgroup

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// terminal is this process's controlling terminal. Without one, file is nil.
type terminal struct {
	file *os.File
	// passed is true while another process group has the terminal from this one.
	passed bool
}

func openTerminal() *terminal {
	file, _ := os.Open("/dev/tty") // a CI job has none
	return &terminal{file: file}
}

func (t *terminal) close() {
	if t.file != nil {
		t.file.Close()
	}
}

func (t *terminal) setForeground(id int) error {
	return unix.IoctlSetPointerInt(int(t.file.Fd()), unix.TIOCSPGRP, id)
}

// passTo puts a group in the foreground, provided that this process is there.
func (t *terminal) passTo(id int) bool {
	if t.file == nil {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(t.file.Fd()), unix.TIOCGPGRP)
	t.passed = err == nil && (foreground == id || foreground == syscall.Getpgrp()) && t.setForeground(id) == nil
	return t.passed
}

func (t *terminal) takeBack() {
	if !t.passed {
		return
	}
	t.passed = false
	signal.Ignore(syscall.SIGTTOU)         // it would stop this process, which is in the background
	_ = t.setForeground(syscall.Getpgrp()) // the terminal may have hung up
}

// suspend stops the caller's job, so that its shell shows a prompt, and returns when the job continues.
func (t *terminal) suspend() {
	if t.file == nil {
		return
	}
	t.takeBack()
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	// The kernel drops this signal if no shell could continue the job.
	_ = syscall.Kill(0, syscall.SIGTTIN)
	select {
	case <-continued:
	case <-time.After(time.Second):
	}
}
