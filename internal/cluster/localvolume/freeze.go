package localvolume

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

// whileFrozen freezes the pods that use the volumes, calls do(), and thaws the pods.
func whileFrozen(ctx context.Context, volumes []Volume, do func() error) error {
	dirs := map[string][]string{} // names that occur in the mounts of the pods, by node ID
	nodes := map[string]cluster.Node{}
	for _, v := range volumes {
		nodes[v.Node.ID] = v.Node
		dirs[v.Node.ID] = append(dirs[v.Node.ID], cmp.Or(string(v.Pod), path.Base(v.Dir)))
	}
	// Do not kill the script when ctx is canceled, because that would leave the pods frozen.
	scriptCtx, killScripts := context.WithCancel(context.WithoutCancel(ctx))
	defer killScripts()
	hold, thaw := io.Pipe()
	frozen := make(lineSignal, len(dirs))
	scripts, early := errgroup.WithContext(ctx)
	for id, names := range dirs {
		scripts.Go(func() error {
			return nodes[id].Script(scriptCtx, freezeScript, provider.Command{Args: names, Stdin: hold, Stdout: frozen})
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
	defer time.AfterFunc(cluster.RollbackTimeout, killScripts).Stop()
	thawErr := scripts.Wait()
	if err != nil {
		return err
	}
	return thawErr
}

// lineSignal is a writer that sends one value for each line written.
type lineSignal chan struct{}

func (s lineSignal) Write(p []byte) (int, error) {
	for range bytes.Count(p, []byte("\n")) {
		s <- struct{}{}
	}
	return len(p), nil
}
