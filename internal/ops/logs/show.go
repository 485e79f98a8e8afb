package logs

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// LogOptions selects the log entries that Show writes.
type LogOptions struct {
	// Units are systemd units. The default is the kubelet and the container runtime.
	Units []string
	Since time.Time
	// Tail, if not nil, limits the output to this many of the most recent existing lines.
	Tail *int
	// Follow streams new entries until the context is canceled.
	Follow bool
}

// Show writes a node's journal, or the load balancer's output, to stdout.
func Show(ctx context.Context, env *cluster.Env, name, node string, opt LogOptions, stdout, stderr io.Writer) error {
	n, err := cluster.Machine(ctx, env, name, node)
	if err != nil {
		return err
	}
	opt.Since = provider.NodeTime(ctx, env.Provider, opt.Since)
	if n.IsLoadBalancer() {
		if len(opt.Units) > 0 {
			return &cluster.InputError{Err: fmt.Errorf("cannot use --unit with %s: the load balancer has no systemd units", node)}
		}
		return tail(opt, stdout, func(follow bool, w io.Writer) error {
			return env.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: opt.Since, Follow: follow}, w)
		})
	}
	if n.State != provider.StateRunning {
		return cluster.StoppedError(n)
	}
	query := logdump.JournalQuery{Units: opt.Units, Since: opt.Since}
	if len(opt.Units) == 0 {
		query.Units = cri.LogUnits(cluster.DescribeLive(ctx, []cluster.Node{n})[0].LogRuntime())
	} else if err := checkUnits(ctx, n, opt.Units); err != nil {
		return err
	}
	if opt.Since.IsZero() { // journalctl can skip to the end, which is faster
		query.Lines, opt.Tail = opt.Tail, nil
	}
	return tail(opt, stdout, func(follow bool, w io.Writer) error {
		query.Follow = follow
		return n.Exec(ctx, provider.Command{Args: query.Args(), Stdout: w, Stderr: stderr})
	})
}

// tail applies opt.Tail to a log that can only be read from the beginning.
func tail(opt LogOptions, stdout io.Writer, read func(follow bool, w io.Writer) error) error {
	if opt.Tail == nil {
		return read(opt.Follow, stdout)
	}
	var existing bytes.Buffer
	if err := read(false, &existing); err != nil {
		return err
	}
	lines := slices.Collect(bytes.Lines(existing.Bytes()))
	if _, err := stdout.Write(slices.Concat(lines[max(0, len(lines)-*opt.Tail):]...)); err != nil || !opt.Follow {
		return err
	}
	return read(true, &skipWriter{w: stdout, skip: existing.Len()})
}

// skipWriter discards a fixed number of leading bytes and writes the rest to w.
type skipWriter struct {
	w    io.Writer
	skip int
}

func (s *skipWriter) Write(p []byte) (int, error) {
	skipped := min(s.skip, len(p))
	s.skip -= skipped
	n, err := s.w.Write(p[skipped:])
	return skipped + n, err
}

// listUnits is a shell command that prints one unit name at the start of each line. The names
// include transient units that no longer exist but still have journal entries.
const listUnits = `systemctl list-unit-files --no-legend --plain && systemctl list-units --all --no-legend --plain &&
journalctl --field=_SYSTEMD_UNIT && journalctl --field=UNIT`

// checkUnits returns an error if a unit name or pattern matches no unit on the node. journalctl
// would silently print nothing in that case.
func checkUnits(ctx context.Context, n cluster.Node, units []string) error {
	var out strings.Builder
	listed := n.Exec(ctx, provider.Command{Args: []string{"sh", "-c", listUnits}, Stdout: &out}) == nil
	if !listed || out.Len() == 0 {
		return nil // skip the check, so that the journal stays readable if systemd is broken
	}
	var known []string
	for line := range strings.Lines(out.String()) {
		if words := strings.Fields(line); len(words) > 0 {
			known = append(known, strings.TrimSuffix(words[0], ".service"), words[0])
		}
	}
	for _, unit := range units {
		matches := func(name string) bool {
			ok, _ := path.Match(unit, name) // an invalid pattern matches nothing
			return ok || unit == name
		}
		if slices.ContainsFunc(known, matches) {
			continue
		}
		hint := failure.Hint("list the units: kluster exec %s -- systemctl list-units", n.Name)
		if nearest := suggest.Nearest(unit, known); nearest != "" {
			hint = failure.Hint("did you mean %q?", nearest)
		}
		return failure.New(fmt.Sprintf("systemd unit %q not found on %s", unit, n.Name), hint, failure.Exit(failure.CodeUsage))
	}
	return nil
}
