package snapshot

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"io"
	"path"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

//go:embed freeze.sh
var freezeScript string

// whileFrozen runs do while the pods that use the saved volumes are frozen.
func (s *saver) whileFrozen(ctx context.Context, do func() error) error {
	dirs := map[string][]string{} // keyed by node ID
	for _, v := range s.volumes {
		if s.opt.Volumes {
			dirs[v.node.ID] = append(dirs[v.node.ID], path.Base(v.path))
		}
	}
	// A killed script would leave the pods frozen, so let it outlive ctx and exit by itself.
	lasting, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	hold, thaw := io.Pipe()
	frozen := make(signal, len(dirs))
	scripts, early := errgroup.WithContext(ctx)
	for id, names := range dirs {
		scripts.Go(func() error {
			return s.RunScript(lasting, id, freezeScript, provider.Command{Args: names, Stdin: hold, Stdout: frozen})
		})
	}
	for range dirs {
		select {
		case <-frozen:
		case <-early.Done():
		}
	}
	err := context.Cause(early)
	if err == nil {
		err = do()
	}
	thaw.Close()
	defer time.AfterFunc(cluster.RollbackTime, abandon).Stop()
	return cmp.Or(err, scripts.Wait())
}

// signal is a writer that sends one value for each line written.
type signal chan struct{}

func (s signal) Write(p []byte) (int, error) {
	for range bytes.Count(p, []byte("\n")) {
		s <- struct{}{}
	}
	return len(p), nil
}
