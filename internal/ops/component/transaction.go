package component

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// edit is one file operation in a node. See put() in node.sh for the supported operations.
type edit struct{ operation, from, path string }

func write(data []byte, path string) edit { return edit{"write", string(data), path} }
func remove(path string) edit             { return edit{"remove", "-", path} }

// heartbeat is the interval between keepalives to the node. After a minute without one, the node
// rolls back its uncommitted file edits.
const heartbeat = 5 * time.Second

var errRolledBack = errors.New("the node restarted or lost its connection to kluster, so the change is rolled back automatically")

// transaction is a transaction of file edits in a node. The node rolls the edits back unless kluster
// commits them, so the node keeps working if kluster is killed.
type transaction struct {
	stdin  *io.PipeWriter
	stdout *output
	abort  context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// checkMounts returns an error if an edit would change a file that the user mounted.
func (n *node) checkMounts(edits []edit) error {
	for _, e := range edits {
		if at, ok := xslices.Find(n.NodeConf.Mounts, func(at string) bool { return cluster.Within(e.path, at) }); ok {
			return cluster.PreconditionError(fmt.Errorf("cannot change %s, because %s is mounted from the host", e.path, at), "create a cluster without that mount")
		}
	}
	return nil
}

// begin starts a transaction and applies the file edits. A rollback restores the files and then
// runs the undo commands. The caller must commit or roll back, even if begin fails.
func (n *node) begin(ctx context.Context, edits []edit, undo [][]string) (*transaction, error) {
	words := []string{"change", strings.Join(xslices.Map(undo, shellescape.QuoteCommand), "\n")}
	for _, e := range edits {
		words = append(words, e.operation, e.from, e.path)
	}
	// Ignore ctx's cancellation, which would kill node.sh before it could roll back.
	running, abort := context.WithCancel(context.WithoutCancel(ctx))
	stdin, w := io.Pipe()
	c := &transaction{stdin: w, stdout: newOutput(), abort: abort, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = n.exec(running, provider.Command{Stdin: stdin, Stdout: c.stdout}, words...)
		stdin.Close()
	}()
	go c.beat()
	select {
	case <-c.stdout.started:
		if !strings.HasPrefix(c.stdout.first, "ready") {
			<-c.done
			return c, c.takeError()
		}
		return c, nil
	case <-c.done:
		return c, c.takeError()
	case <-ctx.Done():
		return c, context.Cause(ctx)
	}
}

// takeError returns and clears the error from node.sh. If there is none, it returns errRolledBack.
func (c *transaction) takeError() (err error) {
	err, c.err = c.err, nil
	if err == nil {
		return errRolledBack
	}
	return err
}

func (c *transaction) beat() {
	ticker := time.NewTicker(heartbeat)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			_, _ = io.WriteString(c.stdin, "\n") // fails only after the transaction has ended
		case <-c.done:
			return
		}
	}
}

// commit makes the file edits permanent.
func (c *transaction) commit(ctx context.Context) error {
	_, _ = io.WriteString(c.stdin, "commit\n") // success is checked in stdout below
	if err := c.end(ctx); err != nil {
		return err
	}
	if !strings.HasSuffix(c.stdout.all.String(), "committed\n") {
		return errRolledBack
	}
	return nil
}

// end closes the transaction. The node rolls back the file edits unless they were committed.
func (c *transaction) end(ctx context.Context) error {
	defer c.abort()
	c.stdin.Close()
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// output collects a command's output. The first write closes the "started" channel.
type output struct {
	started chan struct{}
	first   string
	all     strings.Builder // read it only after the command has ended
}

func newOutput() *output { return &output{started: make(chan struct{})} }

func (o *output) Write(p []byte) (int, error) {
	if o.first == "" && len(p) > 0 {
		o.first = string(p)
		close(o.started)
	}
	return o.all.Write(p)
}
