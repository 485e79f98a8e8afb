package imageparts

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/provider"
)

const chunkSize = 1 << 20

// stream sends layers to nodes, reading each layer only once.
type stream struct {
	nodes       []*node
	done, total int64 // bytes per node
}

// wanted returns the diff IDs of the layers that any node lacks, and adds their sizes to s.total.
func (s *stream) wanted(layers []nodeimages.Layer) map[string]bool {
	wanted := map[string]bool{}
	for _, l := range layers {
		if len(s.lacking(l)) > 0 {
			wanted[l.DiffID] = true
			s.total += l.Size
		}
	}
	return wanted
}

func (s *stream) lacking(l nodeimages.Layer) []*node {
	return xslices.Filter(s.nodes, func(n *node) bool { return n.lacks(l) })
}

// checkDisk checks that the container engine's disk has room for one copy of the layers per node.
func (s *stream) checkDisk(host provider.Host, layers []nodeimages.Layer) error {
	var need int64
	for _, l := range layers {
		need += l.Size * int64(len(s.lacking(l)))
	}
	if host.DataFree == 0 || host.DataFree >= need { // 0 means unknown
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("%w: %s free in %s, but the nodes need %s", provider.ErrNoSpace, status.Size(host.DataFree), host.DataRoot, status.Size(need)),
		"free up disk space, for example by removing unused images: %s", host.Prune)
}

// layer sends a layer to the nodes that lack it, at the pace of the slowest node. The nodes keep
// the layer only if all of them received it completely.
func (s *stream) layer(ctx context.Context, l nodeimages.Layer, r io.Reader) (err error) {
	nodes := s.lacking(l)
	defer func() {
		if err != nil {
			for _, n := range nodes {
				n.drop(ctx, l)
			}
		}
	}()
	group, unpacking := errgroup.WithContext(ctx)
	to, pipes := []io.Writer{s}, []*io.PipeWriter{}
	for _, n := range nodes {
		stdin, w := io.Pipe()
		to, pipes = append(to, w), append(pipes, w)
		group.Go(func() error {
			err := n.unpack(unpacking, l, stdin)
			if err != nil {
				err = fmt.Errorf("node %s: %w", n.Node.Name, err)
			}
			stdin.CloseWithError(err) // unblock the writer
			return err
		})
	}
	buffered := struct{ io.Reader }{r} // hide WriteTo, which would bypass our buffer
	_, err = io.CopyBuffer(io.MultiWriter(to...), buffered, make([]byte, chunkSize))
	for _, w := range pipes {
		w.CloseWithError(err)
	}
	if nodeErr := group.Wait(); err == nil {
		err = nodeErr
	}
	if err != nil {
		return err
	}
	return each(ctx, nodes, func(n *node, ctx context.Context) error { return n.keep(ctx, l) })
}

// Write reports the progress of the transfer.
func (s *stream) Write(p []byte) (int, error) {
	s.done += int64(len(p))
	for _, n := range s.nodes {
		n.step.Detail(status.Size(s.done))
		if s.total > 0 {
			n.step.Progress(min(s.done, s.total), s.total)
		}
	}
	return len(p), nil
}
