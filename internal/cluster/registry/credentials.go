package registry

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/redact"
	"github.com/kluster-project/kluster/provider"
)

// dockerHub is what kubelets call hubName in it.
const (
	dockerHub = "https://index.docker.io/v1/"
	hubName   = "docker.io"
)

// DockerConfig is its form, as far as kluster writes it.
type DockerConfig struct {
	Auths map[string]Auth `json:"auths"`
}

// Auth is "USER:PASSWORD" in base64. The rest are other forms that a user's own
// file may have.
type Auth struct {
	Auth          string `json:"auth,omitempty"`
	Password      string `json:"password,omitempty"`
	IdentityToken string `json:"identitytoken,omitempty"`
	RegistryToken string `json:"registrytoken,omitempty"`
}

// UsersAuths are the credentials that this machine's user has for registries, by what
// kubelets call these. From now on they are in no bundle of logs.
func (m *Manager) UsersAuths(ctx context.Context, registries []string) (map[string]Auth, error) {
	auths := map[string]Auth{}
	for _, registry := range registries {
		found, err := m.Provider.Abilities().Credentials(ctx, registry)
		if err != nil {
			return nil, &cluster.InputError{Err: failure.With(err, failure.Hint("log in to %s, or do without its credentials", registry))}
		}
		if why := unfit(found); why != "" {
			return nil, &cluster.InputError{Err: failure.New(fmt.Sprintf("credentials of %s: %s", registry, why),
				failure.Hint("log in to %s with a name and a password, or do without its credentials", registry))}
		}
		key := registry
		if registry == hubName {
			key = dockerHub
		}
		auth := Auth{Auth: base64.StdEncoding.EncodeToString([]byte(found.Username + ":" + found.Password))}
		redact.Hide(found.Password, auth.Auth)
		auths[key] = auth
	}
	return auths, nil
}

// SecretFiles are the files that tell a kubelet of credentials.
func SecretFiles(auths map[string]Auth) ([]nodespec.File, error) {
	return []nodespec.File{{Path: cluster.PullSecrets, Mode: 0o600, Data: encode.JSON(DockerConfig{auths})}}, nil
}

// GiveCredentials lets all nodes of a cluster that there is pull with the credentials
// that this machine's user has now for registries; without any, for those that the
// nodes have some of. It gives the registries. Kubelets know them within five minutes.
func (m *Manager) GiveCredentials(ctx context.Context, name string, registries []string) ([]string, error) {
	nodes, err := m.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	had, err := m.nodeSecrets(ctx, nodes)
	if err != nil {
		return nil, err
	}
	auths := map[string]json.RawMessage{}
	for _, h := range had {
		maps.Copy(auths, h.auths)
	}
	if registries = slices.Clone(registries); len(registries) == 0 {
		for key := range auths {
			registries = append(registries, strings.Replace(key, dockerHub, hubName, 1))
		}
	}
	if len(registries) == 0 {
		return nil, &cluster.InputError{Err: failure.New(fmt.Sprintf("the nodes of cluster %q have no credentials of registries", name),
			failure.Hint("name the registries whose credentials they may use"))}
	}
	slices.Sort(registries)
	given, err := m.UsersAuths(ctx, registries)
	if err != nil {
		return nil, err
	}
	for key, auth := range given {
		if auths[key], err = json.Marshal(auth); err != nil {
			return nil, fmt.Errorf("encoding the credentials of %s: %w", key, err)
		}
	}
	return registries, m.writeSecrets(ctx, nodes, had, auths)
}

// ownSecrets is a node's file, of which a user may have written more than kluster does.
type ownSecrets struct {
	fields, auths map[string]json.RawMessage
}

// nodeSecrets are the files that nodes have, by the nodes' names.
func (m *Manager) nodeSecrets(ctx context.Context, nodes []provider.Node) (map[string]ownSecrets, error) {
	all := map[string]ownSecrets{}
	for _, n := range nodes {
		text, err := m.ReadFile(ctx, n.ID, cluster.PullSecrets)
		if errors.Is(err, provider.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if all[n.Name], err = ownOf(text); err != nil {
			return nil, failure.With(fmt.Errorf("reading the credentials of %s: %w", n.Name, err),
				failure.Hint("mend or remove %s there", cluster.PullSecrets), failure.Exit(failure.CodeHost))
		}
	}
	return all, nil
}

func ownOf(text []byte) (s ownSecrets, err error) {
	if err = json.Unmarshal(text, &s.fields); err == nil && s.fields["auths"] != nil {
		err = json.Unmarshal(s.fields["auths"], &s.auths)
	}
	return s, err
}

// with is the file with these credentials, and all else as it is.
func (s ownSecrets) with(auths map[string]json.RawMessage) (nodespec.File, error) {
	fields := maps.Clone(s.fields)
	if fields == nil {
		fields = map[string]json.RawMessage{}
	}
	var err error
	if fields["auths"], err = json.Marshal(auths); err != nil {
		return nodespec.File{}, err
	}
	text, err := json.Marshal(fields)
	return nodespec.File{Path: cluster.PullSecrets, Mode: 0o600, Data: text}, err
}

func (m *Manager) writeSecrets(ctx context.Context, nodes []provider.Node, had map[string]ownSecrets, auths map[string]json.RawMessage) error {
	return eachNode(ctx, nodes, func(ctx context.Context, n provider.Node) error {
		file, err := had[n.Name].with(auths)
		if err != nil {
			return fmt.Errorf("encoding the credentials for %s: %w", n.Name, err)
		}
		return m.PutFiles(ctx, n, file)
	})
}

// unfit says why a kubelet cannot use credentials; "" if it can.
func unfit(c provider.Credentials) string {
	switch {
	case c.IdentityToken != "":
		return "they are an identity token, which kubelets cannot use"
	case c.Username == "" || c.Password == "":
		return "this machine's user has none"
	}
	return ""
}

// HideSecrets makes sure that the credentials that nodes have appear in nothing that is
// taken out of them. A node that does not answer cannot give them away either.
func (m *Manager) HideSecrets(ctx context.Context, nodes []provider.Node) {
	ctx, cancel := context.WithTimeout(ctx, cluster.LookTime)
	defer cancel()
	_ = eachNode(ctx, nodes, func(ctx context.Context, n provider.Node) error {
		var found DockerConfig
		text, err := m.ReadFile(ctx, n.ID, cluster.PullSecrets)
		if err != nil || json.Unmarshal(text, &found) != nil {
			return nil //nolint:nilerr // it may be a user's own, and of any form
		}
		for _, a := range found.Auths {
			redact.Hide(a.Auth, a.Secret(), a.Password, a.IdentityToken, a.RegistryToken)
		}
		return nil
	})
}

// Secret is the password, or the token that stands for one.
func (a Auth) Secret() string {
	text, err := base64.StdEncoding.DecodeString(a.Auth)
	if err != nil {
		return ""
	}
	at := slices.Index(text, ':')
	return string(text[at+1:])
}
