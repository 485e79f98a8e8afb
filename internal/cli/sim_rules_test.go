//go:build unix

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"github.com/kluster-project/kluster/provider"
)

// rule overrides the result of the calls that match it.
type rule struct {
	action string // "answer", "echo", "fail", "hang" or "interrupt"
	match  *regexp.Regexp
	text   string
	code   int
}

// rules holds the rules that a test script has set. It records each call to the simulation and
// applies the matching rule.
type rules struct {
	mu      sync.Mutex
	calls   []string
	list    []*rule
	command <-chan struct{} // closed when the latest kluster command is canceled
	hanging chan struct{}   // closed when a call hangs
	cleared chan struct{}   // closed by reset
}

var providerErrors = map[string]error{
	"unavailable": provider.ErrUnavailable, "port": provider.ErrPortTaken, "subnet": provider.ErrSubnetTaken,
}

func newRules() *rules {
	return &rules{hanging: make(chan struct{}), cleared: make(chan struct{})}
}

// add adds a rule. The first argument is a regular expression. It may be followed by the output
// text and the exit status.
func (r *rules) add(action string, args []string) error {
	args = slices.Concat(args, []string{"", ""})
	match, badMatch := regexp.Compile(args[0])
	code, badCode := strconv.Atoi(cmp.Or(args[2], "0"))
	if err := errors.Join(badMatch, badCode); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.Insert(r.list, 0, &rule{action, match, args[1], code})
	return nil
}

func (r *rules) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.cleared)
	r.list, r.hanging, r.cleared = nil, make(chan struct{}), make(chan struct{})
}

func (r *rules) setCommand(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.command = ctx.Done()
}

// takeCalls returns the recorded calls and clears the list.
func (r *rules) takeCalls() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	calls := r.calls
	r.calls = nil
	return calls
}

// await waits until a "sim hang" rule blocks a call.
func (r *rules) await(ctx context.Context) error {
	r.mu.Lock()
	hanging := r.hanging
	r.mu.Unlock()
	select {
	case <-hanging:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// apply records a call and applies the matching rule. It returns an error if the rule makes the
// call fail, or the rule itself if the rule supplies the call's output.
func (r *rules) apply(ctx context.Context, call string) (*rule, error) {
	found := r.record(call)
	if found == nil {
		return nil, nil
	}
	switch found.action {
	case "fail":
		return nil, cmp.Or(providerErrors[found.text], errors.New(cmp.Or(found.text, "simulated failure")))
	case "hang", "interrupt":
		return nil, r.block(ctx, found)
	}
	return found, nil
}

// record adds a call to the list and returns the newest matching rule.
func (r *rules) record(call string) *rule {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, call)
	i := slices.IndexFunc(r.list, func(one *rule) bool { return one.match.MatchString(call) })
	if i < 0 {
		return nil
	}
	found := r.list[i]
	if found.action == "interrupt" {
		r.list = slices.Delete(r.list, i, i+1)
	}
	return found
}

// block waits until the call is canceled, the kluster command is canceled, or the rules are reset.
func (r *rules) block(ctx context.Context, by *rule) error {
	r.mu.Lock()
	command, cleared := r.command, r.cleared
	select {
	case <-r.hanging:
	default:
		close(r.hanging)
	}
	r.mu.Unlock()
	if by.action == "interrupt" {
		check(syscall.Kill(os.Getpid(), syscall.SIGINT))
	}
	if ctx.Done() != nil { // engine calls have no context, so they use the kluster command's
		command = ctx.Done()
	}
	select {
	case <-cleared:
		return nil
	case <-command:
		return fmt.Errorf("simulated call: %w", context.Canceled)
	}
}
