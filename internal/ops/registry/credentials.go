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

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// The kubelet looks up credentials for docker.io under this URL, not under the registry's name.
const (
	dockerHub = "https://index.docker.io/v1/"
	hubName   = "docker.io"
)

// DockerConfig is the part of the kubelet's Docker config.json that kluster writes.
type DockerConfig struct {
	Auths map[string]Auth `json:"auths"`
}

// Auth is one registry's entry in a Docker config.json. kluster writes only the "auth" field, which
// is "USER:PASSWORD" in base64. The other fields may appear in user-written files.
type Auth struct {
	Auth          string `json:"auth,omitempty"`
	Password      string `json:"password,omitempty"`
	IdentityToken string `json:"identitytoken,omitempty"`
	RegistryToken string `json:"registrytoken,omitempty"`
}

// UserAuths returns the host user's credentials for the registries, keyed as the kubelet expects.
// It also registers them for redaction from exported logs.
func UserAuths(ctx context.Context, env *cluster.Env, registries []string) (map[string]Auth, error) {
	auths := map[string]Auth{}
	for _, registry := range registries {
		found, err := env.Provider.Abilities().Credentials(ctx, registry)
		if err != nil {
			return nil, &cluster.InputError{Err: failure.With(err, failure.Hint("log in to %s, or remove it from the list of registries", registry))}
		}
		if why := whyUnusable(found); why != "" {
			return nil, &cluster.InputError{Err: failure.New(fmt.Sprintf("cannot use credentials for %s: %s", registry, why),
				failure.Hint("log in to %s with a username and password, or remove it from the list of registries", registry))}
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

// SecretFiles returns the node files that give the kubelet these credentials.
func SecretFiles(auths map[string]Auth) ([]nodespec.File, error) {
	return []nodespec.File{{Path: cluster.PullSecrets, Mode: 0o600, Data: encode.JSON(DockerConfig{auths})}}, nil
}

// SetCredentials copies the host user's current credentials for the registries to all nodes of a
// cluster. If registries is empty, it refreshes the credentials that the nodes already have. It
// returns the updated registries. Kubelets pick up the change within five minutes.
func SetCredentials(ctx context.Context, env *cluster.Env, name string, registries []string) ([]string, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	had, err := nodeSecrets(ctx, c.Machines)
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
		return nil, &cluster.InputError{Err: failure.New(fmt.Sprintf("cluster %q has no registry credentials to refresh", name),
			failure.Hint("specify the registries whose credentials the nodes should use"))}
	}
	slices.Sort(registries)
	given, err := UserAuths(ctx, env, registries)
	if err != nil {
		return nil, err
	}
	for key, auth := range given {
		auths[key] = encode.JSON(auth)
	}
	err = eachNode(ctx, c.Machines, func(ctx context.Context, n cluster.Node) error {
		return n.PutFiles(ctx, had[n.Name].with(auths))
	})
	if err != nil {
		return nil, err
	}
	return registries, refreshCaches(ctx, env, name, registries)
}

// refreshCaches updates the logins that a cluster's caches have for the registries.
func refreshCaches(ctx context.Context, env *cluster.Env, name string, registries []string) error {
	infos, err := List(ctx, env)
	if err != nil {
		return err
	}
	for _, info := range infos {
		if !slices.Contains(info.Clusters, name) {
			continue
		}
		if err := Servers(env).RefreshLogin(ctx, info, registries); err != nil {
			return err
		}
	}
	return nil
}

// secretsFile is a node's credentials file. It preserves any fields that the user added.
type secretsFile struct {
	fields, auths map[string]json.RawMessage
}

// nodeSecrets returns each node's credentials file, keyed by node name.
func nodeSecrets(ctx context.Context, nodes []cluster.Node) (map[string]secretsFile, error) {
	all := map[string]secretsFile{}
	for _, n := range nodes {
		text, err := n.ReadFile(ctx, cluster.PullSecrets)
		if errors.Is(err, provider.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if all[n.Name], err = parseSecretsFile(text); err != nil {
			return nil, failure.With(fmt.Errorf("reading registry credentials on %s: %w", n.Name, err),
				failure.Hint("fix or remove %s on that node", cluster.PullSecrets), failure.Exit(failure.CodeHost))
		}
	}
	return all, nil
}

func parseSecretsFile(text []byte) (s secretsFile, err error) {
	if err = json.Unmarshal(text, &s.fields); err == nil && s.fields["auths"] != nil {
		err = json.Unmarshal(s.fields["auths"], &s.auths)
	}
	return s, err
}

// The with method returns a copy of the credentials file with a new "auths" field.
func (s secretsFile) with(auths map[string]json.RawMessage) nodespec.File {
	fields := map[string]json.RawMessage{}
	maps.Copy(fields, s.fields)
	fields["auths"] = encode.JSON(auths)
	return nodespec.File{Path: cluster.PullSecrets, Mode: 0o600, Data: encode.JSON(fields)}
}

// whyUnusable returns the reason the kubelet cannot use c, or "" if it can.
func whyUnusable(c provider.Credentials) string {
	switch {
	case c.IdentityToken != "":
		return "the kubelet does not support identity tokens"
	case c.Username == "" || c.Password == "":
		return "no username and password found on the host"
	}
	return ""
}

// HideSecrets registers the nodes' registry credentials for redaction from exported logs.
// Unreachable nodes are skipped, since no logs can be read from them either.
func HideSecrets(ctx context.Context, nodes []cluster.Node) {
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	_ = eachNode(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		var found DockerConfig
		text, err := n.ReadFile(ctx, cluster.PullSecrets)
		if err != nil || json.Unmarshal(text, &found) != nil {
			return nil //nolint:nilerr // a user-written file may have any format
		}
		for _, a := range found.Auths {
			redact.Hide(a.Auth, a.Secret(), a.Password, a.IdentityToken, a.RegistryToken)
		}
		return nil
	})
}

// Secret returns the password or token encoded in a.Auth.
func (a Auth) Secret() string {
	text, err := base64.StdEncoding.DecodeString(a.Auth)
	if err != nil {
		return ""
	}
	at := slices.Index(text, ':')
	return string(text[at+1:])
}
