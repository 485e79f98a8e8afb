package registryserver

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"

	"golang.org/x/net/publicsuffix"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/provider"
)

// A cache has no authentication and outlives clusters, so every container that can reach it shares
// its login. It therefore gets one only on request.

// login is the content of credentialsFile, in the format of a Docker credential helper.
type login struct{ ServerURL, Username, Secret string }

// ShareLogin gives a cache the user's login if registries names the host that it pulls from.
// Otherwise it reports a login that the cache already has, which another cluster may need.
func (m *Servers) ShareLogin(ctx context.Context, s Spec, registries []string) error {
	if !s.IsCache() {
		return nil
	}
	node, err := m.existing(ctx, s)
	if err != nil {
		return err
	}
	if slices.Contains(registries, s.credentialsHost()) {
		return m.putLogin(ctx, *node, s)
	}

	user, err := m.userOf(ctx, *node)
	if user != "" {
		m.reporter.Note("%s has the login of %s, which every container that can reach it shares; to replace it with an anonymous cache: %s",
			s.Name(), user, s.replaceCommand())
	}
	return err
}

// RefreshLogin copies the user's current login to a cache that has one for one of the registries.
func (m *Servers) RefreshLogin(ctx context.Context, cache Info, registries []string) error {
	if cache.User == "" || !slices.Contains(registries, cache.Spec.credentialsHost()) {
		return nil
	}
	return m.ShareLogin(ctx, cache.Spec, registries)
}

// replaceCommand also deletes the cache's images, because it would still serve the private ones.
func (s Spec) replaceCommand() string {
	cache := s.Upstream
	if s != Cache(s.Upstream, "") {
		cache += "=" + s.URL
	}
	return fmt.Sprintf("kluster registry delete --force %s && kluster registry create --cache %s", s.Upstream, cache)
}

func (m *Servers) putLogin(ctx context.Context, n provider.Node, s Spec) error {
	c, err := m.provider.Abilities().Credentials(ctx, s.credentialsHost())
	if err != nil {
		return err
	}
	content := encode.JSON(login{ServerURL: s.URL, Username: c.Username, Secret: c.Password})
	return m.put(ctx, n, file{credentialsFile, 0o600, content})
}

// userOf returns the user name of a cache's login, or "" if the cache pulls anonymously.
func (m *Servers) userOf(ctx context.Context, n provider.Node) (string, error) {
	archive, err := m.provider.CopyFrom(ctx, n.ID, credentialsFile)
	if errors.Is(err, provider.ErrNotFound) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer archive.Close()

	var held login
	err = tarstream.Each(archive, func(_ *tar.Header, content io.Reader) error {
		return json.NewDecoder(content).Decode(&held)
	})
	if err != nil {
		return "", fmt.Errorf("reading the login of %s: %w", n.Name, err)
	}
	return held.Username, nil
}

// helperOf returns the credential helper script of a pull-through cache. An upstream registry can
// direct the cache to log in at any token server. To avoid leaking the credentials, the script
// prints them only for hosts in the upstream's own domain.
func helperOf(s Spec, credentials string) []byte {
	domain := s.URL
	if u, err := url.Parse(s.URL); err == nil {
		domain = u.Hostname()
	}
	own, err := publicsuffix.EffectiveTLDPlusOne(domain)
	_, notName := netip.ParseAddr(domain)
	pattern := fmt.Sprintf("'%[1]s' | '%[1]s':*", domain)
	if err == nil && notName != nil {
		pattern = fmt.Sprintf("'%[1]s' | '%[1]s':* | *.'%[1]s' | *.'%[1]s':*", own)
	}
	return fmt.Appendf(nil, `#!/bin/sh
read -r host
host=${host#*://}
case ${host%%%%/*} in
%[1]s) [ -f %[2]s ] && exec cat %[2]s ;;
esac
echo '{"ServerURL": "", "Username": "", "Secret": ""}'
`, pattern, credentials)
}
