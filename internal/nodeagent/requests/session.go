package requests

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// Serve answers the requests of a session, and then rolls back the local build that it has not committed.
func (n *Node) Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(agentapi.SessionTimeout, cancel)
	defer silence.Stop()

	requests := make(chan agentapi.Request)
	go func() { // it ends with the input or the process
		defer cancel()
		decoder := json.NewDecoder(io.TeeReader(in, watchdog{silence}))
		for {
			var request agentapi.Request
			if decoder.Decode(&request) != nil {
				return
			}
			select {
			case requests <- request:
			case <-ctx.Done():
				return
			}
		}
	}()

	for {
		select {
		case request := <-requests:
			_ = json.NewEncoder(out).Encode(n.Handle(ctx, request)) // if kluster is gone, the input ends too
		case <-ctx.Done():
			return n.endSession(context.WithoutCancel(ctx))
		}
	}
}

func (n *Node) endSession(ctx context.Context) error {
	if !n.ownsBuild {
		return nil
	}
	if err := n.rollBack(ctx, agentapi.BuildTransaction); err != nil {
		return err
	}
	return n.unstage(ctx)
}

// watchdog postpones a timer with each write.
type watchdog struct{ timer *time.Timer }

func (w watchdog) Write(p []byte) (int, error) {
	w.timer.Reset(agentapi.SessionTimeout)
	return len(p), nil
}
