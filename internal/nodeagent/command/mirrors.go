package command

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/mirrors"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// runMirrors writes the node's registry mirrors to the container runtime's config. With the
// argument "serve", it runs the proxy for runtimes without mirror support.
func runMirrors(ctx context.Context, log *slog.Logger, args []string) error {
	if len(args) == 1 && args[0] == "serve" {
		return serveMirrors(ctx, log)
	}
	if len(args) > 0 {
		return errors.New("usage: kluster-node mirrors [serve]")
	}
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	return boot.ConfigureMirrors(machine)
}

func serveMirrors(ctx context.Context, log *slog.Logger) error {
	ca, err := mirrorsCA()
	if err != nil {
		return err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(nodespec.MirrorsPort)))
	if err != nil {
		return fmt.Errorf("listening for image pulls: %w", err)
	}
	notifyReady(ctx, log)
	return mirrors.Serve(ctx, mirrors.Config{
		Mirrors:     func() ([]nodespec.Mirror, error) { return mirrors.Read("") },
		Certificate: cachedCertificates(ca),
		Proxy:       http.ProxyFromEnvironment, Timing: mirrors.DefaultTiming, Log: log,
	}, l)
}

// mirrorsKey is the file with the mirror proxy's CA certificate and key. The CA must not change
// while the node is up, because the runtime keeps trusting it.
var mirrorsKey = filepath.Join(filepath.Dir(nodespec.MirrorsTrusted), "authority.pem")

// mirrorsCA loads the mirror proxy's CA, creating it if necessary.
func mirrorsCA() (*pki.Servers, error) {
	text, err := os.ReadFile(mirrorsKey)
	if err == nil {
		return pki.ReadServers(text)
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading the mirror proxy's CA: %w", err)
	}
	created, err := pki.NewServers("kluster-mirrors", time.Now())
	if err != nil {
		return nil, err
	}
	if text, err = created.Encode(); err != nil {
		return nil, err
	}
	// Write the key last, so that its presence implies that the certificate exists.
	if err := files.Write(nodespec.MirrorsAuthority, created.Certificate(), 0o644); err != nil {
		return nil, fmt.Errorf("writing the mirror proxy's CA certificate: %w", err)
	}
	if err := files.Write(mirrorsKey, text, 0o600); err != nil {
		return nil, fmt.Errorf("writing the mirror proxy's CA key: %w", err)
	}
	return created, nil
}

// cachedCertificates returns a function that issues and caches one certificate per host.
func cachedCertificates(ca *pki.Servers) func(host string) (*tls.Certificate, error) {
	var mu sync.Mutex
	created := map[string]*tls.Certificate{}
	return func(host string) (*tls.Certificate, error) {
		mu.Lock()
		defer mu.Unlock()
		if cert := created[host]; cert != nil {
			return cert, nil
		}
		cert, err := ca.For(host, time.Now())
		if err == nil {
			created[host] = cert
		}
		return cert, err
	}
}
