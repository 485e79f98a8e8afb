package relay

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
)

// echo returns what it gets.
type echo struct{ isGone atomic.Bool }

func (*echo) Dial(ctx context.Context) (io.ReadWriter, error) {
	near, far := net.Pipe()
	context.AfterFunc(ctx, func() { near.Close() })
	go func() { _, _ = io.Copy(far, far) }()
	return near, nil
}

func (e *echo) Exists(context.Context) (bool, error) { return !e.isGone.Load(), nil }

func TestRelayEndsWithItsServer(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &echo{}
	ended := make(chan error, 1)
	go func() { ended <- Serve(t.Context(), listener, server) }()

	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const want = "hello"
	if _, err := io.WriteString(client, want); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(want))
	if _, err := io.ReadFull(client, got); err != nil || string(got) != want {
		t.Fatalf("got %q and the error %v, want %q", got, err, want)
	}

	server.isGone.Store(true)
	if rest, err := io.ReadAll(client); err != nil || len(rest) > 0 {
		t.Errorf("got %q and the error %v, want a closed connection", rest, err)
	}
	if err := <-ended; err != nil {
		t.Errorf("Serve returned %v, want nil", err)
	}
}
