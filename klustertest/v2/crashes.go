package klustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Crash is a container that crashed, was killed for lack of memory, or logged a panic or a data race.
type Crash struct {
	Time time.Time
	// Kind is "exit", "oom", "panic" or "data-race".
	Kind                            string
	Node, Namespace, Pod, Container string
	// Text describes the crash. Line is the log line that best explains it, if there is one.
	Text, Line string
}

// CrashError reports the crashes of a lease with FailOnCrash.
type CrashError struct{ Crashes []Crash }

func (e *CrashError) Error() string {
	var b strings.Builder
	b.WriteString("containers crashed during the test:")
	for _, c := range e.Crashes {
		fmt.Fprintf(&b, "\n%s %s", c.Time.Local().Format(time.TimeOnly), c.Text)
	}
	return b.String()
}

// exitCrashes is the exit status of "kluster crashes" if it has found any.
const exitCrashes = 3

// Crashes returns the crashes since the start of the lease, or since the last reset or checkpoint. It
// includes those of deleted pods, but not the exits that a fault has caused.
func (c *Cluster) Crashes(ctx context.Context) ([]Crash, error) {
	out, err := c.Binary.Run(ctx, c.args("crashes", "--output=json")...)
	var failed *CommandError
	if err != nil && (!errors.As(err, &failed) || failed.ExitCode != exitCrashes) {
		return nil, err
	}
	var crashes []Crash
	if err := json.Unmarshal(out, &crashes); err != nil {
		return nil, fmt.Errorf("reading the output of kluster crashes: %w", err)
	}
	return crashes, nil
}

// crashCheck holds the state of FailOnCrash.
type crashCheck struct {
	mu sync.Mutex
	// check is false without FailOnCrash, and after the release.
	check bool
	found []Crash
}

func (k *crashCheck) stop() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.check, k.found = false, nil
}

// rememberCrashes keeps the crashes so far, which a reset or a checkpoint would make kluster forget.
func (c *Cluster) rememberCrashes(ctx context.Context) error {
	k := &c.crashes
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.check {
		return nil
	}
	crashes, err := c.Crashes(ctx)
	for _, crash := range crashes {
		if !slices.Contains(k.found, crash) {
			k.found = append(k.found, crash)
		}
	}
	return err
}

// finalCrashes returns an error if FailOnCrash fails the lease.
func (c *Cluster) finalCrashes(ctx context.Context) error {
	err := c.rememberCrashes(ctx)
	c.crashes.mu.Lock()
	defer c.crashes.mu.Unlock()
	if len(c.crashes.found) > 0 {
		return errors.Join(&CrashError{Crashes: c.crashes.found}, err)
	}
	return err
}
