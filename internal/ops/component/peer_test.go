package component

import (
	"net"
	"testing"
)

// connection returns both ends of a new loopback connection.
func connection(t *testing.T) (client, server net.Conn) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	if client, err = new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if server, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return client, server
}

func TestOwnConnectionIsAdmitted(t *testing.T) {
	_, server := connection(t)
	if err := checkPeer(t.Context(), server); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

// A client could otherwise send its requests and close its socket, which then has no owner.
func TestClosedConnectionIsRefused(t *testing.T) {
	client, server := connection(t)
	client.Close()
	if err := checkPeer(t.Context(), server); err == nil {
		t.Error("got no error, want a refusal")
	}
}

func TestOnlyOwnUsersAreAdmitted(t *testing.T) {
	t.Setenv("SUDO_UID", "64001")
	for id, want := range map[string]bool{"0": true, "64001": true, "64002": false} {
		if err := checkUser(id); (err == nil) != want {
			t.Errorf("user %s: got %v, want admitted: %t", id, err, want)
		}
	}
}
