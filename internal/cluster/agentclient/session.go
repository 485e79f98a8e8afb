package agentclient

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

// ErrSessionEnded means that the agent has ended a session by itself.
var ErrSessionEnded = errors.New("the node restarted or lost its connection to kluster, so the change is rolled back automatically")

// Session is a connection to a node's agent, which cleans up when it ends, also if kluster is killed.
type Session struct {
	node     cluster.Node
	requests chan agentapi.Request
	replies  chan agentapi.Reply
	stdin    *io.PipeWriter
	abort    context.CancelFunc

	// done is closed once the agent has exited, and err is set.
	done    chan struct{}
	err     error
	running sync.WaitGroup
}

// Open starts a session with a node that has answered a Call. The caller must close it, even if ctx ends.
func Open(ctx context.Context, n cluster.Node) *Session {
	ctx, abort := context.WithCancel(context.WithoutCancel(ctx)) // a canceled command is killed
	agentIn, stdin := io.Pipe()
	stdout, agentOut := io.Pipe()
	s := &Session{
		node: n, stdin: stdin, abort: abort,
		requests: make(chan agentapi.Request), replies: make(chan agentapi.Reply, 1), done: make(chan struct{}),
	}

	s.running.Go(func() {
		defer close(s.done)
		s.err = n.Exec(ctx, provider.Command{Args: SessionCommand, Stdin: agentIn, Stdout: agentOut})
		agentIn.Close()
		agentOut.Close()
	})
	s.running.Go(s.send)
	s.running.Go(func() { s.receive(stdout) })
	return s
}

// send ignores errors, because the agent's exit reports them.
func (s *Session) send() {
	heartbeat := time.NewTicker(agentapi.SessionHeartbeat)
	defer heartbeat.Stop()
	for {
		select {
		case request := <-s.requests:
			_ = json.NewEncoder(s.stdin).Encode(request)
		case <-heartbeat.C:
			_, _ = io.WriteString(s.stdin, "\n")
		case <-s.done:
			return
		}
	}
}

func (s *Session) receive(stdout io.ReadCloser) {
	defer close(s.replies)
	defer stdout.Close()
	for decoder := json.NewDecoder(stdout); ; {
		var reply agentapi.Reply
		if decoder.Decode(&reply) != nil {
			return
		}
		s.replies <- reply // at most one is not awaited
	}
}

// Call sends a request. If ctx ends first, the session can only be closed.
func (s *Session) Call(ctx context.Context, request ...agentapi.Step) (agentapi.Reply, error) {
	if ctx.Err() != nil {
		return agentapi.Reply{}, context.Cause(ctx)
	}
	select {
	case s.requests <- request:
	case <-s.done:
		return agentapi.Reply{}, ErrSessionEnded
	case <-ctx.Done():
		return agentapi.Reply{}, context.Cause(ctx)
	}

	select {
	case reply, isOpen := <-s.replies:
		if !isOpen {
			return reply, ErrSessionEnded
		}
		return reply, errorOf(s.node, reply)
	case <-ctx.Done():
		return agentapi.Reply{}, context.Cause(ctx)
	}
}

// Close waits until the agent has cleaned up. If ctx ends first, it kills the agent.
func (s *Session) Close(ctx context.Context) error {
	defer s.abort()
	defer context.AfterFunc(ctx, s.abort)()
	s.stdin.Close()
	s.running.Wait()
	if s.err != nil {
		return wait.CauseOr(ctx, s.err)
	}
	return nil
}
