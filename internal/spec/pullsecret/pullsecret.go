// Package pullsecret selects the credentials for an image as the kubelet does.
package pullsecret

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// dockerHub is the key under which "docker login" stores the credentials for Docker Hub.
const dockerHub = "index.docker.io"

type entry struct{ Username, Password, Auth string }

type login struct {
	// scope is a host, possibly with wildcards, and the start of a path.
	scope string
	auth  *runtimeapi.AuthConfig
}

// Lookup returns the credentials that match an image, the most specific first. Each file is a config.json or a
// .dockercfg. Lookup skips what it cannot read.
func Lookup(image string, files ...[]byte) []*runtimeapi.AuthConfig {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return nil
	}

	var logins []login
	for _, file := range files {
		logins = append(logins, parse(file)...)
	}
	slices.SortStableFunc(logins, func(a, b login) int { return strings.Compare(b.scope, a.scope) })

	found := matching(logins, named.Name())
	if len(found) == 0 && reference.Domain(named) == "docker.io" {
		return matching(logins, dockerHub)
	}
	return found
}

func parse(file []byte) []login {
	var config struct{ Auths map[string]entry }
	if json.Unmarshal(file, &config) != nil || config.Auths == nil {
		_ = json.Unmarshal(file, &config.Auths)
	}

	var logins []login
	for key, e := range config.Auths {
		if pair, err := base64.StdEncoding.DecodeString(e.Auth); err == nil && e.Auth != "" {
			e.Username, e.Password, _ = strings.Cut(string(pair), ":")
		}
		logins = append(logins, login{scopeOf(key), &runtimeapi.AuthConfig{Username: e.Username, Password: e.Password}})
	}
	return logins
}

// scopeOf removes the scheme and the API version from a key.
func scopeOf(key string) string {
	key = strings.TrimPrefix(strings.TrimPrefix(key, "https://"), "http://")
	host, prefix, _ := strings.Cut(key, "/")
	if strings.HasPrefix(prefix, "v1/") || strings.HasPrefix(prefix, "v2/") {
		prefix = prefix[len("v1/"):]
	}
	if prefix == "" {
		return host
	}
	return host + "/" + prefix
}

func matching(logins []login, repository string) []*runtimeapi.AuthConfig {
	var found []*runtimeapi.AuthConfig
	for _, l := range logins {
		if covers(l.scope, repository) {
			found = append(found, l.auth)
		}
	}
	return found
}

// covers matches each part of the host separately, so that a wildcard does not span dots.
func covers(scope, repository string) bool {
	want, wantErr := url.Parse("https://" + scope)
	got, gotErr := url.Parse("https://" + repository)
	if wantErr != nil || gotErr != nil || want.Port() != got.Port() || !strings.HasPrefix(got.Path, want.Path) {
		return false
	}

	asPath := func(u *url.URL) string { return strings.ReplaceAll(u.Hostname(), ".", "/") }
	matches, _ := path.Match(asPath(want), asPath(got))
	return matches
}
