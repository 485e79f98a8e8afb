package load

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// atOnce is the most data that a node may receive if a load stops immediately. It is larger than
// the data in flight to a node, and much smaller than a big layer.
const atOnce = 4 << 20

// An interrupted load stops immediately, even within a layer. The node's import command is not
// killed, so that it can clean up.
func TestLoadInterrupted(t *testing.T) {
	for name, give := range map[string]giver{"read": asItIs, "by a pipe": byPipe} {
		for when, after := range map[string]int64{"before anything is read": 0, "in the last layer": 1 << 20} {
			t.Run(name+", "+when, func(t *testing.T) { interruptsLoad(t, give, after) })
		}
	}
}

func interruptsLoad(t *testing.T, give giver, after int64) {
	t.Helper()
	env, p, l := loading(t)
	ctx, interrupt := context.WithCancelCause(t.Context())
	p.Handle = func(c context.Context, n provider.Node, cmd provider.Command) int {
		if !readsStream(cmd) {
			return l.handle(c, n, cmd)
		}
		stream, ended := give(t, cmd.Stdin)
		if _, err := io.CopyN(io.Discard, stream, after); err != nil {
			t.Error(err)
		}
		interrupt(failure.ErrInterrupted)
		data, err := io.ReadAll(stream)
		if err = errors.Join(err, ended()); !errors.Is(err, failure.ErrInterrupted) || c.Err() != nil {
			t.Errorf("the stream ended with %v, the command's context with %v", err, c.Err())
		}
		if len(data) > atOnce || bytes.Contains(data, []byte(imagestream.ManifestFile)) {
			t.Errorf("%d bytes came afterwards", len(data))
		}
		return 1
	}
	opt := Options{Cluster: "a", Nodes: bothNodes[:1], Archive: l.archive(t, l.image(t, "app:1", 2).big(t))}
	if err := Run(ctx, env, opt); !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("err = %v", err)
	}
}

// giver simulates how a provider passes stdin to a command. It returns the stream that the command
// reads, and a function that returns the error that ended the stream.
type giver func(t *testing.T, stdin io.Reader) (stream io.Reader, ended func() error)

func asItIs(_ *testing.T, stdin io.Reader) (io.Reader, func() error) {
	return stdin, func() error { return nil }
}

// byPipe passes stdin through a pipe, as some providers do.
func byPipe(t *testing.T, stdin io.Reader) (io.Reader, func() error) {
	t.Helper()
	from, to, err := os.Pipe()
	if err != nil {
		t.Error(err)
		return asItIs(t, stdin)
	}
	t.Cleanup(func() { from.Close() })
	written := make(chan error, 1)
	go func() {
		_, err := stdin.(io.WriterTo).WriteTo(to)
		to.Close()
		written <- err
	}()
	return from, func() error { return <-written }
}

// interrupted is a sequential source that interrupts the load after its last layer.
type interrupted struct {
	imagestream.Source
	interrupt context.CancelCauseFunc
}

func (s interrupted) Read(ctx context.Context, wanted map[v1.Hash]bool, put func(imagestream.Layer, io.Reader) error) error {
	err := s.Source.Read(ctx, wanted, put)
	s.interrupt(failure.ErrInterrupted)
	return err
}

// An interrupted load from a sequential source creates no images, even if every layer was sent.
func TestLoadInterruptedAfterLastLayer(t *testing.T) {
	env, p, l := loading(t)
	src, err := Open(t.Context(), env, Options{Archive: l.archive(t, l.image(t, "app:1", 2))})
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := cluster.Machines(t.Context(), env, "a")
	if err != nil {
		t.Fatal(err)
	}
	nodes = slices.DeleteFunc(nodes, cluster.Node.IsLoadBalancer)
	p.Handle = func(c context.Context, n provider.Node, cmd provider.Command) int {
		if !readsStream(cmd) {
			return l.handle(c, n, cmd)
		}
		data, err := io.ReadAll(cmd.Stdin)
		if !errors.Is(err, failure.ErrInterrupted) || bytes.Contains(data, []byte(imagestream.ManifestFile)) {
			t.Errorf("the stream of %d bytes ended with %v", len(data), err)
		}
		return 1
	}
	ctx, interrupt := context.WithCancelCause(t.Context())
	if err := Send(ctx, env, nodes, interrupted{src, interrupt}, false, status.Discard); !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("err = %v", err)
	}
}
