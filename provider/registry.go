package provider

import (
	"context"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// Registry is a host with an optional path, "registry.example/team", by the names that it has
// for this process, for the machines of a host cluster and for their pods.
type Registry struct {
	Here, OnMachines, InPods string
	// Plain: it may speak HTTP without TLS.
	Plain bool
}

// Below is a repository or an image of the registry.
func (r Registry) Below(ref string) Registry {
	return Registry{r.Here + "/" + ref, r.OnMachines + "/" + ref, r.InPods + "/" + ref, r.Plain}
}

// Open gives what package remote needs to reach an image, as the user.
func (r Registry) Open(ctx context.Context, credentials func(context.Context, string) (Credentials, error)) (name.Reference, []remote.Option, error) {
	var how []name.Option
	if r.Plain {
		how = append(how, name.Insecure)
	}
	ref, err := name.ParseReference(r.Here, how...)
	if err != nil {
		return nil, nil, err
	}
	at, _, _ := strings.Cut(r.Here, "/")
	login, err := credentials(ctx, at)
	return ref, []remote.Option{remote.WithContext(ctx), remote.WithAuth(login.Authenticator())}, err
}

// AuthConfig converts the credentials for go-containerregistry.
func (c Credentials) AuthConfig() authn.AuthConfig {
	return authn.AuthConfig{Username: c.Username, Password: c.Password, IdentityToken: c.IdentityToken}
}

// Authenticator logs in with the credentials. It is authn.Anonymous if they are empty.
func (c Credentials) Authenticator() authn.Authenticator {
	if c == (Credentials{}) {
		return authn.Anonymous
	}
	return authn.FromConfig(c.AuthConfig())
}

// NamesRegistry reports whether the name of an image begins with a host.
func NamesRegistry(ref string) bool {
	first, _, more := strings.Cut(ref, "/")
	return more && (strings.ContainsAny(first, ".:") || first == "localhost")
}
