package cri

import (
	"fmt"
	"net/url"
	"path"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Mark is the first line of every registry configuration file that kluster manages. kluster may
// delete files that start with this line.
const Mark = "# Written by kluster; it will be written again.\n"

// Mirrors describes how to configure a runtime's registry mirrors. Changes take effect on the next
// pull. The zero value means that the runtime has no mirror support, so it pulls through a proxy on
// the node (nodeagent/mirrors).
type Mirrors struct {
	// Files returns the configuration files for the given mirrors. The list must have one entry per
	// registry.
	Files func([]nodespec.Mirror) ([]nodespec.File, error)
	// Glob matches the mirror configuration files, so that kluster can delete those that it wrote
	// earlier and no longer needs. It is empty if the runtime always uses the same files.
	Glob string
}

// Endpoint is a parsed mirror URL.
type Endpoint struct {
	// URL is the scheme and host ("https://mirror.example:5000").
	URL string
	// Host includes the port, if any. Insecure is true for plain HTTP.
	Host     string
	Insecure bool
	// Prefix is an optional path that is prepended to image names, such as "hub".
	Prefix string
}

// ParseEndpoint parses a mirror URL.
func ParseEndpoint(text string) (Endpoint, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return Endpoint{}, fmt.Errorf("%q is not a valid URL", text)
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return Endpoint{}, fmt.Errorf("%q must start with http:// or https:// followed by a host", text)
	case !encode.IsLine(u.Host + u.Path):
		return Endpoint{}, fmt.Errorf("%q contains a control character", u.Redacted())
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return Endpoint{}, fmt.Errorf("%q must not have credentials, a query or a fragment", u.Redacted())
	}
	return Endpoint{
		URL: u.Scheme + "://" + u.Host, Host: u.Host, Insecure: u.Scheme == "http",
		Prefix: strings.Trim(path.Clean("/"+u.Path), "/"),
	}, nil
}

// Endpoints parses the URLs of a mirror.
func Endpoints(m nodespec.Mirror) ([]Endpoint, error) {
	var all []Endpoint
	for _, text := range m.Endpoints {
		e, err := ParseEndpoint(text)
		if err != nil {
			return nil, fmt.Errorf("mirror for %s: %w", m.Of, err)
		}
		all = append(all, e)
	}
	return all, nil
}

// containerdHosts is the registry configuration directory, which containerd reads on every pull.
const containerdHosts = "/etc/containerd/certs.d"

// containerdMirrors returns a hosts.toml for each registry. The files omit "server", so containerd
// falls back to the registry itself.
func containerdMirrors(list []nodespec.Mirror) ([]nodespec.File, error) {
	var files []nodespec.File
	for _, m := range list {
		all, err := Endpoints(m)
		if err != nil {
			return nil, err
		}
		text := Mark
		for _, e := range all {
			at, own := e.URL, ""
			if e.Prefix != "" {
				at, own = e.URL+"/v2/"+e.Prefix, "override_path = true\n"
			}
			text += fmt.Sprintf("[host.%s]\ncapabilities = [\"pull\", \"resolve\"]\n%s", encode.TOML(at), own)
		}
		files = append(files, textFile(path.Join(containerdHosts, m.Of, "hosts.toml"), text))
	}
	return files, nil
}

// crioMirrors returns CRI-O's mirrors.conf, even for an empty list. CRI-O reloads it automatically.
func crioMirrors(list []nodespec.Mirror) ([]nodespec.File, error) {
	text := Mark
	for _, m := range list {
		all, err := Endpoints(m)
		if err != nil {
			return nil, err
		}
		text += fmt.Sprintf("[[registry]]\nlocation = %s\n", encode.TOML(m.Of))
		for _, e := range all {
			text += fmt.Sprintf("[[registry.mirror]]\nlocation = %s\ninsecure = %t\n", encode.TOML(path.Join(e.Host, e.Prefix)), e.Insecure)
		}
	}
	return []nodespec.File{textFile(path.Join(crioRegistries, "mirrors.conf"), text)}, nil
}
