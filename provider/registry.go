package provider

import (
	"context"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// Registry is a registry host with an optional path, such as "registry.example/team". Its address
// can depend on the client. Registry.Here is for this process, Registry.OnMachines is for the host
// cluster's nodes, and Registry.InPods is for the host cluster's pods.
type Registry struct {
	Here, OnMachines, InPods string
	// Plain allows HTTP without TLS.
	Plain bool
}

// Below returns a copy of r with a repository or image name appended to each address.
func (r Registry) Below(ref string) Registry {
	return Registry{r.Here + "/" + ref, r.OnMachines + "/" + ref, r.InPods + "/" + ref, r.Plain}
}

// Open parses the address that this process uses (r.Here) as an image reference. It also returns
// the go-containerregistry options for accessing that image with the user's credentials.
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

// Authenticator returns an authenticator for the credentials, or authn.Anonymous if they are empty.
func (c Credentials) Authenticator() authn.Authenticator {
	if c == (Credentials{}) {
		return authn.Anonymous
	}
	return authn.FromConfig(c.AuthConfig())
}

// NamesRegistry reports whether an image reference starts with a registry host.
func NamesRegistry(ref string) bool {
	first, _, more := strings.Cut(ref, "/")
	return more && (strings.ContainsAny(first, ".:") || first == "localhost")
}
