package download

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// dockerHub is the host name that identifies Docker Hub in KLUSTER_UPSTREAM and Client.Login.
const dockerHub = "docker.io"

// ModuleProxy is the public Go module proxy. GOPROXY replaces it.
const ModuleProxy = "proxy.golang.org"

// Upstream holds the mirrors listed in KLUSTER_UPSTREAM. The zero value uses no mirrors.
type Upstream struct {
	off     bool
	mirrors map[string]*url.URL // by host; "" is the mirror of all other hosts
	goProxy *url.URL
}

// ParseUpstream parses a KLUSTER_UPSTREAM value: "", "off", or a comma-separated list of HOST=URL
// mirrors. One entry may omit "HOST=" to set the mirror for all other hosts.
func ParseUpstream(value string) (Upstream, error) {
	switch strings.TrimSpace(value) {
	case "":
		return Upstream{}, nil
	case "off":
		return Upstream{off: true}, nil
	}
	u := Upstream{mirrors: map[string]*url.URL{}}
	for i, entry := range strings.Split(value, ",") {
		if err := u.add(strings.TrimSpace(entry)); err != nil {
			// Keep the entry out of the message, because it may contain a password.
			return Upstream{}, failure.With(fmt.Errorf("invalid %s: entry %d: %w", UpstreamVariable, i+1, err),
				failure.Exit(failure.CodeUsage),
				failure.Hint(`use "off", a URL, or a comma-separated list of HOST=URL`))
		}
	}
	return u, nil
}

func (u Upstream) add(entry string) error {
	host, address, named := strings.Cut(entry, "=")
	if !named || strings.Contains(host, "://") && !strings.Contains(address, "://") {
		host, address = "", entry
	} else if host == "" || strings.ContainsAny(host, "/@ ") {
		return errors.New(`expected a host name before "="`)
	}
	mirror, err := parseServer(address)
	if err != nil {
		return err
	}
	host = canonicalHost(host)
	switch {
	case u.mirrors[host] == nil:
		u.mirrors[host] = mirror
		return nil
	case host == "":
		return errors.New(`only one URL may omit the "HOST=" prefix`)
	}
	return fmt.Errorf("%s already has a mirror", host)
}

func parseServer(address string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("expected an http:// or https:// URL without a query")
	}
	return u, nil
}

// firstGoProxy returns the first entry of a GOPROXY list, or nil if that is not a server.
func firstGoProxy(list string) *url.URL {
	if end := strings.IndexAny(list, ",|"); end >= 0 {
		list = list[:end]
	}
	proxy, err := parseServer(list)
	if err != nil {
		return nil
	}
	return proxy
}

func canonicalHost(host string) string {
	host = strings.ToLower(host)
	if host == "index.docker.io" || host == "registry-1.docker.io" {
		return dockerHub
	}
	return host
}

// mirror returns the base URL of the mirror for host, or nil if there is none.
func (u Upstream) mirror(host string) *url.URL {
	host = canonicalHost(host)
	if m := u.mirrors[host]; m != nil {
		return m
	}
	if m := u.mirrors[""]; m != nil {
		below := *m
		below.Path, below.RawPath = m.Path+"/"+host, ""
		return &below
	}
	if host == ModuleProxy {
		return u.goProxy
	}
	return nil
}

// locate returns the URL from which a file is downloaded.
func (u Upstream) locate(address string) (*url.URL, error) {
	file, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("invalid download URL: %w", errors.Unwrap(err))
	}
	if file.Scheme != "http" && file.Scheme != "https" || file.Host == "" {
		return nil, fmt.Errorf("invalid download URL %q: must start with https:// or http://", display(file))
	}
	if m := u.mirror(file.Host); m != nil {
		return url.Parse(m.String() + file.RequestURI())
	}
	return file, nil
}

// display formats a URL for messages, without the parts that may hold credentials.
func display(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}
