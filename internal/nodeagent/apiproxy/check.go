package apiproxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// errNoCA means that the server cannot be verified because the CA file does not exist yet.
var errNoCA = errors.New("CA certificate is not available yet")

// watch health-checks a server until ctx is done or the server is removed.
func (p *pool) watch(ctx context.Context, s *server, c *checker) {
	defer c.client.CloseIdleConnections()
	for pace := wait.Every(p.timing.Retry); !p.removeRetired(s); {
		err := c.check(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			p.reportClosedPort(s)
		}
		if !errors.Is(err, errNoCA) {
			p.report(s, err == nil)
		}
		if pause := p.checkDelay(s, err == nil); pause > 0 {
			wait.ForOr(ctx, pause, s.nudge)
			pace = wait.Every(p.timing.Retry)
		} else {
			pace.ForOr(ctx, s.nudge)
		}
	}
}

// spareIntervals multiplies the health check interval for spare API servers: those that run on
// another node and have no client connections through this proxy.
const spareIntervals = 10

// checkDelay returns the delay before the next health check, or 0 to use Timing.Retry. Every node
// checks every server, so unused servers are checked less often to reduce API server and etcd load.
func (p *pool) checkDelay(s *server, passed bool) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case s.spare() && slices.ContainsFunc(p.servers, func(s *server) bool { return s.own && s.healthy() }):
		return spareIntervals * p.timing.Interval
	case passed, s.spare() && p.own != "" && !p.hasBeenReady():
		return p.timing.Interval
	}
	return 0
}

// spare reports whether s runs on another node and has no client connections through this proxy.
func (s *server) spare() bool { return !s.own && len(s.sessions) == 0 }

// recheckSpares triggers a check of all spare (remote and unused) servers. Their last results may
// be stale, so each must pass a new check to count as healthy. The caller must hold mu.
func (p *pool) recheckSpares() {
	for _, s := range p.servers {
		if s.spare() {
			s.fails = max(s.fails, 1)
			wait.Nudge(s.nudge)
		}
	}
}

// checker probes one server's /readyz endpoint.
type checker struct {
	url    string
	caFile string
	pem    []byte // the CA bundle that client trusts
	client *http.Client
	timing Timing
}

// readyzPath leaves out one of the API server's two equal etcd checks. They run in turn, and each
// takes two seconds to fail without a quorum.
const readyzPath = "/readyz?exclude=etcd-readiness"

func newChecker(addr string, config Config) *checker {
	return &checker{
		url: "https://" + addr + readyzPath, caFile: config.CAFile,
		client: &http.Client{}, timing: config.Timing,
	}
}

// check returns nil if the server is ready, and errNoCA if the CA is not available yet. A 401
// counts as ready, since anonymous access may be disabled.
func (c *checker) check(ctx context.Context) error {
	if err := c.reloadCA(); err != nil {
		return err
	}
	ctx, cancel := c.withLimit(ctx)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url, nil)
	if err != nil {
		return err
	}
	response, err := c.client.Do(request)
	if err != nil {
		c.client.CloseIdleConnections()
		return err
	}
	_, err = io.Copy(io.Discard, io.LimitReader(response.Body, 1<<16))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if code := response.StatusCode; code != http.StatusOK && code != http.StatusUnauthorized {
		return fmt.Errorf("server returned %s", response.Status)
	}
	return nil
}

// withLimit limits the time of a check. The check after a timeout opens a new connection, which
// tells a busy server from a frozen one: only the busy one completes the handshake. It then gets
// time to answer, because marking it dead would disconnect clients that it still serves.
func (c *checker) withLimit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	limit := time.AfterFunc(c.timing.Timeout, cancel)
	trace := &httptrace.ClientTrace{
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) {
			if err == nil && limit.Stop() {
				limit.Reset(c.timing.Patience)
			}
		},
	}
	return httptrace.WithClientTrace(ctx, trace), func() {
		limit.Stop()
		cancel()
	}
}

// reloadCA reloads the CA certificate, which may be created late or rotated.
func (c *checker) reloadCA() error {
	pem, err := os.ReadFile(c.caFile)
	if errors.Is(err, os.ErrNotExist) {
		return errNoCA
	}
	if err != nil {
		return fmt.Errorf("reading the CA certificate: %w", err)
	}
	if bytes.Equal(pem, c.pem) {
		return nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return errNoCA // partially written
	}
	c.client.CloseIdleConnections()
	c.client.Transport = &http.Transport{
		DialContext:     Dialer(c.timing.Timeout).DialContext,
		TLSClientConfig: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12},
	}
	c.pem = pem
	return nil
}
