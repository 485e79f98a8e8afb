package providertest

import (
	"bytes"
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
	var stopped <-chan struct{}
	err := p.on(ctx, "Exec", id, func(n *fakeNode) error {
		if n.State != provider.StateRunning {
			return errors.New("node is not running")
		}
		node, stopped = n.Node, n.running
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
	code := p.handle(ctx, stopped, node, cmd)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("running %q in node %q: %w", cmd.Args, node.Name, context.Cause(ctx))
	case code == 0:
		return nil
	}
	failed := &provider.ExecError{Node: node.Name, Args: cmd.Args, Code: code}
	if given == nil {
		failed.Output = lastBytes(stderr.Bytes(), stdout.Bytes())
	}
	return failed
}

// handle calls Handle with a context that is also cancelled when the node stops.
func (p *Provider) handle(ctx context.Context, stopped <-chan struct{}, node provider.Node, cmd provider.Command) int {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-stopped:
			cancel()
		case <-ctx.Done():
		}
	}()
	defer func() { cancel(); <-done }()
	return p.Handle(ctx, node, cmd)
}

func teeTo(buf *bytes.Buffer, w io.Writer) io.Writer {
	if w == nil {
		return buf
	}
	return io.MultiWriter(buf, w)
}

// lastBytes returns the tail of the first non-empty output.
func lastBytes(outputs ...[]byte) string {
	for _, out := range outputs {
		if len(out) > 0 {
			return string(out[max(0, len(out)-4096):])
		}
	}
	return ""
}
