// Package download fetches files and container images from upstream servers or their mirrors. It
// retries, resumes and verifies downloads. Its errors distinguish unavailable artifacts from failed
// transfers.
package download

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/authn"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// The environment variables that FromEnv reads.
const (
	OfflineVariable  = "KLUSTER_OFFLINE"
	UpstreamVariable = "KLUSTER_UPSTREAM"
)

// parallel is the number of files and blobs that a Client transfers at once.
const parallel = 6

// Client downloads files and images. The zero value uses upstream's servers. A Client is
// safe for concurrent use; do not copy it or change its fields after the first download.
type Client struct {
	// Offline disables all downloads.
	Offline bool
	// Upstream lists the mirrors to download from instead of the original servers.
	Upstream Upstream
	// HubMirrors are the container engine's Docker Hub mirrors. Each is tried once before Docker
	// Hub. They are not used if the Upstream field has a mirror for docker.io.
	HubMirrors []string
	// Login returns the credentials for a registry (host[:port], or "docker.io"). If Login is nil
	// or fails, the pull is anonymous.
	Login func(ctx context.Context, registry string) (authn.AuthConfig, error)
	// Proxies returns the container engine's proxy settings, each keyed by HTTP_PROXY, HTTPS_PROXY
	// and NO_PROXY. They are tried when a connection fails. Proxies may be nil.
	Proxies func(ctx context.Context) []map[string]string
	// HTTP provides the transport. The default honors HTTPS_PROXY and NO_PROXY.
	HTTP *http.Client

	timing      timing
	once        sync.Once
	slots       chan struct{}
	unreachable sync.Map     // scheme://host -> *ConnectError
	wasOnline   *atomic.Bool // whether a server on the internet has answered
	routes      sync.Map     // scheme://host -> http.RoundTripper, if it needs one of Proxies
	logins      sync.Map     // registry -> func() authn.Authenticator
	sessions    sync.Map     // repository URL -> http.RoundTripper
}

// FromEnv returns a Client that is configured by KLUSTER_OFFLINE, KLUSTER_UPSTREAM and GOPROXY.
func FromEnv(lookup func(string) (string, bool)) (*Client, error) {
	c := &Client{}
	var err error
	if value, _ := lookup(OfflineVariable); value != "" {
		if c.Offline, err = strconv.ParseBool(value); err != nil {
			return nil, failure.New(fmt.Sprintf("invalid %s %q: must be 1, true, 0 or false", OfflineVariable, value), failure.Exit(failure.CodeUsage))
		}
	}
	value, _ := lookup(UpstreamVariable)
	if c.Upstream, err = ParseUpstream(value); err != nil {
		return nil, err
	}
	goProxy, _ := lookup("GOPROXY")
	c.Upstream.goProxy = firstGoProxy(goProxy)
	return c, nil
}

// Disabled returns the reason why downloads are disabled, or "" if they are enabled.
func (c *Client) Disabled() string {
	switch {
	case c.Offline:
		return "offline mode is on"
	case c.Upstream.off:
		return UpstreamVariable + " is off"
	}
	return ""
}

func (c *Client) init() {
	c.once.Do(func() {
		c.slots = make(chan struct{}, parallel)
		c.wasOnline = &processWasOnline
		if c.HTTP != nil { // its network may be another one
			c.wasOnline = new(atomic.Bool)
		}
		if c.timing == (timing{}) {
			c.timing = defaultTiming
		}
	})
}

// begin initializes the Client on first use. If downloads are disabled, it returns an error that
// names the requested file or image.
func (c *Client) begin(what string) error {
	c.init()
	if reason := c.Disabled(); reason != "" {
		return unavailable{error: fmt.Errorf("cannot download %s: %s", what, reason), kind: ErrOffline}
	}
	return nil
}
