package download

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

// Hosts are the servers that the default node image is assembled from, except for the Debian
// archive and the Go module proxy, which a source build needs too.
var Hosts = []string{"dl.k8s.io", "registry.k8s.io", "github.com", "registry-1.docker.io", "quay.io"}

// imagesHost serves the published node images.
const imagesHost = "ghcr.io"

// isOnInternet leaves out mirrors and private registries, which a host without internet access reaches too.
func isOnInternet(host string) bool { return host == imagesHost || slices.Contains(Hosts, host) }

// processWasOnline is shared, because a create pulls and builds with separate clients.
var processWasOnline atomic.Bool

// Reach connects to each host, or to its mirror, and returns one result per host. Any HTTP response
// counts as a success.
func (c *Client) Reach(ctx context.Context, hosts []string) []error {
	results := make([]error, len(hosts))
	var group sync.WaitGroup
	for i, host := range hosts {
		group.Go(func() { results[i] = c.reach(ctx, host) })
	}
	group.Wait()
	return results
}

func (c *Client) reach(ctx context.Context, host string) error {
	if err := c.begin(host); err != nil {
		return err
	}
	address, err := c.Upstream.locate("https://" + host + "/")
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, address.String(), nil)
	if err != nil {
		return err
	}
	resp, err := c.Transport().RoundTrip(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// isOffline reports whether a failed connection means that no upstream host answers. An outage that
// began after an upstream host had answered does not count.
func (c *Client) isOffline(ctx context.Context, failed *ConnectError) bool {
	return !failed.answered() && !c.wasOnline.Load() && c.IsCutOff(ctx) && ctx.Err() == nil
}

// IsCutOff reports whether no upstream host answers before ctx ends. kluster then compiles. A user
// who set a mirror wants downloads from it, so its failure never counts.
func (c *Client) IsCutOff(ctx context.Context) bool {
	if len(c.Upstream.mirrors) > 0 {
		return false
	}
	answered := func(err error) bool {
		if other, ok := errors.AsType[*ConnectError](err); ok {
			return other.answered()
		}
		return err == nil || !errors.Is(err, ctx.Err())
	}
	return !slices.ContainsFunc(c.Reach(ctx, Hosts), answered)
}
