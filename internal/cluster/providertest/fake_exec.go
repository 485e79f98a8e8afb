package providertest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/kluster-project/kluster/provider"
)

// Exec implements provider.Provider by calling Handle. Handle's context is cancelled when the node
// stops.
func (p *Provider) Exec(ctx context.Context, id string, cmd provider.Command) error {
	var node provider.Node
	var running context.Context
	err := p.on(ctx, "Exec", id, func(n *fakeNode) error {
		if n.State != provider.StateRunning {
			return errors.New("node is not running")
		}
		node, running = n.Node, n.running
		return nil
	})
	if err != nil || p.Handle == nil {
		return err
	}
	var stdout, stderr bytes.Buffer
	given := cmd.Stderr
	cmd.Stdout, cmd.Stderr = teeTo(&stdout, cmd.Stdout), teeTo(&stderr, cmd.Stderr)
	if cmd.Stdin == nil {
		cmd.Stdin = bytes.NewReader(nil)
	}
	handleCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(running, cancel)()
	code := p.Handle(handleCtx, node, cmd)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("running %q in node %q: %w", cmd.Args, node.Name, context.Cause(ctx))
	case code == 0:
		return nil
	}
	failed := &provider.ExecError{Node: node.Name, Args: cmd.Args, Code: code}
	if given == nil {
		output := cmp.Or(stderr.String(), stdout.String())
		failed.Output = output[max(0, len(output)-4096):]
	}
	return failed
}

func teeTo(buf *bytes.Buffer, w io.Writer) io.Writer {
	if w == nil {
		return buf
	}
	return io.MultiWriter(buf, w)
}
