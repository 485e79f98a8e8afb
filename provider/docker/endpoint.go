package docker

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/cli/cli/config/configfile"
	"github.com/docker/cli/cli/connhelper"
	dockercontext "github.com/docker/cli/cli/context"
	"github.com/docker/cli/cli/context/store"
	"github.com/docker/docker/client"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// dockerEndpoint is the name of the daemon's endpoint in a Docker context.
const dockerEndpoint = "docker"

// endpoint is the address and TLS config of a Docker daemon.
type endpoint struct {
	host string // "unix:///var/run/docker.sock"
	tls  *tls.Config
	// isDefault is true if the user configured no address, so host is Docker's default.
	isDefault bool
	// startPodman is the command that starts Podman's socket. It is empty unless the address is
	// known to be Podman's.
	startPodman string
}

// env returns the variables that make another kluster process use this endpoint.
func (e endpoint) env() []string {
	if e.startPodman == "" {
		return []string{provider.Variable + "=" + Docker}
	}
	return []string{provider.Variable + "=" + Podman, podmanHostVariable + "=" + e.host}
}

// unreachable explains why the first request to the endpoint failed.
func (e endpoint) unreachable(err error) error {
	if e.startPodman == "" {
		return fmt.Errorf("connecting to Docker at %s: %w", e.address(), unreachable(err))
	}
	if !isCanceled(err) {
		message := err.Error()
		if strings.Contains(message, "Is the docker daemon running") {
			message = "the socket is not running"
		}
		err = &engineError{kind: provider.ErrUnavailable, message: message, hint: "start Podman's socket: " + e.startPodman, err: err}
	}
	return fmt.Errorf("connecting to Podman at %s: %w", e.address(), err)
}

// resolveEndpoint selects the endpoint the same way as the Docker CLI.
func resolveEndpoint(file *configfile.ConfigFile) (endpoint, error) {
	if host := os.Getenv(client.EnvOverrideHost); host != "" {
		conf, err := tlsFromEnv()
		return endpoint{host: host, tls: conf}, err
	}
	name := cmp.Or(os.Getenv("DOCKER_CONTEXT"), file.CurrentContext, "default")
	if name == "default" {
		return endpoint{host: client.DefaultDockerHost, isDefault: true}, nil
	}
	return endpointOfContext(name)
}

// endpointOfContext reads the endpoint from a Docker context.
func endpointOfContext(name string) (endpoint, error) {
	s := store.New(filepath.Join(configDir(), "contexts"), store.NewConfig(
		func() any { return &map[string]any{} },
		store.EndpointTypeGetter(dockerEndpoint, func() any { return &dockercontext.EndpointMetaBase{} }),
	))
	meta, err := s.GetMetadata(name)
	if err != nil {
		return endpoint{}, failure.With(fmt.Errorf("%w: reading Docker context %q: %w", provider.ErrUnavailable, name, err),
			failure.Hint("list the available contexts with: docker context ls"))
	}
	base, ok := meta.Endpoints[dockerEndpoint].(dockercontext.EndpointMetaBase)
	if !ok {
		return endpoint{}, fmt.Errorf("%w: Docker context %q has no Docker endpoint", provider.ErrUnavailable, name)
	}
	data, err := dockercontext.LoadTLSData(s, name, dockerEndpoint)
	if err != nil {
		return endpoint{}, fmt.Errorf("reading TLS certificates of Docker context %q: %w", name, err)
	}
	conf, err := tlsConfig(data, base.SkipTLSVerify)
	if err != nil {
		return endpoint{}, fmt.Errorf("configuring TLS for Docker context %q: %w", name, err)
	}
	return endpoint{host: cmp.Or(base.Host, client.DefaultDockerHost), tls: conf}, nil
}

// tlsFromEnv builds a TLS config from DOCKER_CERT_PATH and DOCKER_TLS_VERIFY. It returns nil if
// neither is set.
func tlsFromEnv() (*tls.Config, error) {
	dir, verify := os.Getenv(client.EnvOverrideCertPath), os.Getenv(client.EnvTLSVerify) != ""
	if dir == "" && !verify {
		return nil, nil
	}
	dir = cmp.Or(dir, configDir())
	data, err := dockercontext.TLSDataFromFiles(
		filepath.Join(dir, "ca.pem"), filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	if err != nil {
		return nil, fmt.Errorf("reading Docker TLS certificates in %s: %w", dir, err)
	}
	return tlsConfig(data, !verify)
}

// tlsConfig builds a client TLS config. It returns nil if there is nothing to configure.
func tlsConfig(data *dockercontext.TLSData, skipVerify bool) (*tls.Config, error) {
	if data == nil && !skipVerify {
		return nil, nil
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: skipVerify}
	if data == nil {
		return conf, nil
	}
	if data.CA != nil {
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(data.CA) {
			return nil, errors.New("ca.pem contains no certificates")
		}
	}
	if data.Cert != nil && data.Key != nil {
		pair, err := tls.X509KeyPair(data.Cert, data.Key)
		if err != nil {
			return nil, fmt.Errorf("reading cert.pem and key.pem: %w", err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

// connect creates a client without contacting the daemon.
func (e endpoint) connect() (*client.Client, error) {
	opts := []client.Opt{client.WithAPIVersionNegotiation(), client.WithVersionFromEnv()}
	// For ssh:// hosts, the helper runs "docker system dial-stdio" on the remote machine.
	helper, err := connhelper.GetConnectionHelper(e.host)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", provider.ErrUnavailable, err)
	}
	if helper != nil {
		return client.NewClientWithOpts(append(opts, client.WithHost(helper.Host), client.WithDialContext(helper.Dialer))...)
	}
	if e.tls != nil && !e.isSocket() {
		opts = append(opts, client.WithHTTPClient(&http.Client{
			Transport:     &http.Transport{TLSClientConfig: e.tls},
			CheckRedirect: client.CheckRedirect,
		}))
	}
	return client.NewClientWithOpts(append(opts, client.WithHost(e.host))...)
}

// isSocket reports whether the endpoint is a socket file or named pipe.
func (e endpoint) isSocket() bool {
	scheme, _, _ := strings.Cut(e.host, "://")
	return scheme == "unix" || scheme == "npipe"
}

func (e endpoint) isSSH() bool { return strings.HasPrefix(e.host, "ssh://") }

// local reports whether the endpoint is a socket or a loopback address.
func (e endpoint) local() bool {
	if e.isSocket() {
		return true
	}
	u, err := url.Parse(e.host)
	if err != nil || (u.Scheme != "tcp" && u.Scheme != "http" && u.Scheme != "https") {
		return false
	}
	if u.Hostname() == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return err == nil && (ip.IsLoopback() || ip.IsUnspecified())
}

// address returns the endpoint's URL without credentials, for use in messages.
func (e endpoint) address() string {
	u, err := url.Parse(e.host)
	if err != nil {
		scheme, _, _ := strings.Cut(e.host, "://")
		return scheme + "://..."
	}
	if u.User == nil {
		return e.host
	}
	u.User = nil
	return u.String()
}

// socketPath returns the socket path in a unix:// address. It returns false for other schemes.
func socketPath(host string) (string, bool) {
	return strings.CutPrefix(host, "unix://")
}
