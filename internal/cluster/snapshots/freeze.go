package snapshots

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

// whileFrozen runs do while no pod can write to a volume that is saved.
func (s *saving) whileFrozen(ctx context.Context, do func() error) error {
	folders := map[string][]string{} // by the ID of their node
	for _, v := range s.volumes {
		if s.opt.Volumes {
			folders[v.node.ID] = append(folders[v.node.ID], path.Base(v.path))
		}
	}
	// A script that is killed thaws nothing, so it gets time to end by itself.
	lasting, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	hold, thaw := io.Pipe()
	frozen := make(signal, len(folders))
	scripts, early := errgroup.WithContext(ctx)
	for id, names := range folders {
		scripts.Go(func() error {
			return s.RunScript(lasting, id, freezeScript, provider.Command{Args: names, Stdin: hold, Stdout: frozen})
		})
	}
	for range folders {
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

// signal gets a value for each line that is written to it.
type signal chan struct{}

func (s signal) Write(p []byte) (int, error) {
	for range bytes.Count(p, []byte("\n")) {
		s <- struct{}{}
	}
	return len(p), nil
}
