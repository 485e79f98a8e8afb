package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/httpstream" //nolint:staticcheck // spdy.Upgrader is made of its types
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/client-go/util/exec"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// maxOutputSize is the number of bytes of stderr to keep in a failed command's error.
const maxOutputSize = 4 << 10

// agent returns the command line that runs the pod agent (internal/nodeagent/podagent) with args.
func agent(args ...string) []string { return append([]string{nodespec.NodeBinary, "pod"}, args...) }

// Exec implements provider.Provider.
func (p *Provider) Exec(ctx context.Context, id string, cmd provider.Command) error {
	r, pod, err := p.lookUp(ctx, id)
	switch {
	case err != nil:
		return err
	case r.Pod == nil:
		return provider.Unable(r.Name + " is a Service in the host cluster and cannot run commands")
	case !isRunning(pod):
		return fmt.Errorf("running %s in %q: %w", cmd.Args[0], r.Name, provider.ErrNotRunning)
	}
	mark := rand.Text()
	err = p.stream(ctx, r, slices.Concat(agent("exec", mark, cmp.Or(cmd.Dir, "/")), cmd.Env, []string{"--"}, cmd.Args), cmd)
	if failed, ok := errors.AsType[*provider.ExecError](err); ok {
		failed.Args = cmd.Args
		return failed
	}
	if err != nil && ctx.Err() != nil {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout/2)
		defer cancel()
		_ = p.stream(ending, r, agent("cancel", mark), provider.Command{}) // best effort; on failure the command keeps running
		err = context.Cause(ctx)
	}
	return explain(err, "running %s in %q", cmd.Args[0], r.Name)
}

// stream runs args in a node's pod, with the streams of cmd.
func (p *Provider) stream(ctx context.Context, r *record, args []string, cmd provider.Command) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	to := p.api.CoreV1().RESTClient().Post().Namespace(r.at.Namespace).Resource("pods").Name(r.podName()).SubResource("exec").
		VersionedParams(&corev1.PodExecOptions{Container: container, Command: args, Stdin: cmd.Stdin != nil, Stdout: true, Stderr: !cmd.TTY, TTY: cmd.TTY}, scheme.ParameterCodec)
	transport, upgrader, err := spdy.RoundTripperFor(p.config)
	if err != nil {
		return err
	}
	s := &session{Upgrader: upgrader}
	executor, err := remotecommand.NewSPDYExecutorForTransports(transport, s, http.MethodPost, to.URL())
	if err != nil {
		return err
	}
	tail := &collect.End{Most: maxOutputSize}
	streams := remotecommand.StreamOptions{Stdin: cmd.Stdin, Stdout: cmp.Or(cmd.Stdout, io.Discard), Tty: cmd.TTY}
	if cmd.TTY {
		streams.TerminalSizeQueue = &sizes{first: [2]uint{cmd.Cols, cmd.Rows}, later: cmd.Resize, done: ctx.Done()}
	} else {
		streams.Stderr = cmp.Or[io.Writer](cmd.Stderr, tail)
	}
	// Silence client-go's logging of broken streams, which duplicates the returned error.
	err = executor.StreamWithContext(klog.NewContext(ctx, klog.Logger{}), streams)
	if ended, ok := errors.AsType[exec.CodeExitError](err); ok {
		return &provider.ExecError{Node: r.Name, Args: args, Code: ended.Code, Output: string(tail.Bytes())}
	}
	if err == nil && !s.ended.Load() {
		return errors.New("connection lost before the command exited")
	}
	return err
}

// session records whether the kubelet sent the command's exit status. A missing status means that
// the connection broke, which client-go would report as success.
type session struct {
	spdy.Upgrader
	httpstream.Connection
	ended atomic.Bool
}

func (s *session) NewConnection(answer *http.Response) (_ httpstream.Connection, err error) {
	s.Connection, err = s.Upgrader.NewConnection(answer)
	return s, err
}

func (s *session) CreateStream(headers http.Header) (httpstream.Stream, error) {
	stream, err := s.Connection.CreateStream(headers)
	if err == nil && headers.Get(corev1.StreamType) == corev1.StreamTypeError {
		stream = statusStream{stream, &s.ended}
	}
	return stream, err
}

type statusStream struct {
	httpstream.Stream
	received *atomic.Bool
}

func (s statusStream) Read(to []byte) (int, error) {
	n, err := s.Stream.Read(to)
	s.received.CompareAndSwap(false, n > 0)
	return n, err
}

// sizes is a queue of terminal sizes, each as {columns, rows}.
type sizes struct {
	first [2]uint
	later <-chan [2]uint
	done  <-chan struct{}
}

func (s *sizes) Next() *remotecommand.TerminalSize {
	size, more := s.first, true
	s.first = [2]uint{}
	if size == s.first {
		select {
		case size, more = <-s.later:
		case <-s.done:
			more = false
		}
	}
	if !more {
		return nil
	}
	return &remotecommand.TerminalSize{Width: uint16(size[0]), Height: uint16(size[1])}
}
