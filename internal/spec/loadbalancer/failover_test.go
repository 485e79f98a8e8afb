package loadbalancer

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// TestFailover checks that an API server's sessions are closed when it fails its health check, even
// if it still accepts connections. New sessions must reach the other API server.
func TestFailover(t *testing.T) { eachKind(t, testFailover) }

func testFailover(t *testing.T, kind string) {
	t.Helper()
	b := startBalancer(t, kind, 2, 0, 1)
	session, by := b.open(t)
	b.servers[by].ready.Store(false)
	if lasts(t, session, 30*time.Second) {
		t.Error("the session to a backend that is down was not cut")
	}
	b.serve(t, 1-by)
}

// The last backend keeps its sessions when it fails, because no other backend could take over. The
// test skips nginx, which closes all sessions when the first backend fails.
func TestLastBackendKeepsItsSessions(t *testing.T) {
	b := startBalancer(t, "haproxy", 2, 0, 1)
	var sessions [2]*tls.Conn
	for sessions[0] == nil || sessions[1] == nil {
		session, by := b.open(t)
		sessions[by] = session
	}
	b.servers[0].ready.Store(false)
	b.until(t, "ready dead")
	if lasts(t, sessions[0], 30*time.Second) {
		t.Fatal("the session to a backend that is down was not cut")
	}
	b.servers[1].ready.Store(false)
	b.until(t, "ready dead")
	if !lasts(t, sessions[1], time.Second) {
		t.Error("the session was cut, and no other backend is ready")
	}
}

// TestSlowHandshakes checks that a slow TLS handshake on a busy host does not fail the check.
func TestSlowHandshakes(t *testing.T) {
	for _, takes := range []time.Duration{700 * time.Millisecond, 2500 * time.Millisecond} {
		t.Run(takes.String(), func(t *testing.T) {
			t.Parallel()
			b := startBalancer(t, "haproxy", 3, 0, 1, 2)
			session, _ := b.open(t)
			for _, s := range b.servers {
				s.handshake.Store(int64(takes))
				s.server.CloseClientConnections() // the checks' own, among them
			}
			session.Close()
			session, _ = b.open(t)
			// Two failed health checks would close the session within this time.
			if !lasts(t, session, 7*time.Second) {
				t.Error("the session was cut")
			}
		})
	}
}

// A backend gets no traffic unless its certificate is signed by the cluster CA.
func TestVerifiesBackends(t *testing.T) { eachKind(t, testVerifiesBackends) }

func testVerifiesBackends(t *testing.T, kind string) {
	t.Helper()
	b := startBalancer(t, kind, 1, 0)
	other, _ := serverCertificate(t, "kubernetes")
	b.servers = append(b.servers, newAPIServer(t, "1", other))
	b.apply(t, false, 0, 1)
	b.until(t, "unknown dead")
	// The untrusted backend still gets sessions until the load balancer is told to stop using it.
	for streak := 0; streak < 10; {
		if err := b.ctx.Err(); err != nil {
			t.Fatalf("the backend with another certificate still gets sessions: %v", err)
		}
		conn, err := dial(b.ctx, b.at, b.ca)
		if err != nil {
			streak = 0
			continue
		}
		conn.Close()
		streak++
	}
}

// apiserver is a fake API server. Its ready field controls the response to /readyz. It responds to
// all other requests with its name.
type apiserver struct {
	name   string
	ready  atomic.Bool
	server *httptest.Server
	// handshake is the delay before the TLS handshake.
	handshake atomic.Int64
}

// slowListener delays the first data of each connection.
type slowListener struct {
	net.Listener
	s *apiserver
}

func (l slowListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &slowConn{Conn: c, wait: time.Duration(l.s.handshake.Load())}, err
}

type slowConn struct {
	net.Conn
	wait time.Duration
}

func (c *slowConn) Write(b []byte) (int, error) {
	<-time.After(c.wait)
	c.wait = 0
	return c.Conn.Write(b)
}

func newAPIServer(t *testing.T, name string, cert tls.Certificate) *apiserver {
	t.Helper()
	s := &apiserver{name: name}
	s.ready.Store(true)
	s.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" && !s.ready.Load() {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, s.name)
	}))
	s.server.Listener = slowListener{s.server.Listener, s}
	s.server.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	s.server.Config.ErrorLog = nil
	s.server.StartTLS()
	t.Cleanup(s.server.Close)
	return s
}

// open waits until the load balancer listens and then connects to it. It returns the open session
// and the index of the backend that serves it.
func open(ctx context.Context, t *testing.T, addr string, ca []byte) (*tls.Conn, int) {
	t.Helper()
	var conn *tls.Conn
	for {
		var err error
		if conn, err = dial(ctx, addr, ca); err == nil {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("no session through the load balancer: %v", err)
		}
	}
	t.Cleanup(func() { conn.Close() })
	if _, err := io.WriteString(conn, "GET /name HTTP/1.1\r\nHost: kubernetes\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || len(body) != 1 {
		t.Fatalf("answer %q, %v", body, err)
	}
	return conn, int(body[0] - '0')
}

func dial(ctx context.Context, addr string, ca []byte) (*tls.Conn, error) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	d := tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: "kubernetes"}}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return conn.(*tls.Conn), nil
}

// run starts a load balancer and stops it when the test ends.
func run(t *testing.T, command []string) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so nginx stops its workers
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Start(); err != nil {
		cancel()
		t.Fatal(err)
	}
	t.Cleanup(func() { cancel(); _ = cmd.Wait() })
}

// serverCertificate creates a self-signed certificate.
func serverCertificate(t *testing.T, name string) (tls.Certificate, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
