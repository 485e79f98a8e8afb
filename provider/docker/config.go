package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/config/configfile"

	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/provider"
)

// configDir returns the Docker CLI's config directory. It avoids config.Dir, which caches its first
// result for the life of the process.
func configDir() string {
	if dir := os.Getenv("DOCKER_CONFIG"); dir != "" {
		return dir
	}
	home, _ := os.UserHomeDir() // without a home directory, use the working directory
	return filepath.Join(home, ".docker")
}

// loadConfig reads the Docker CLI's config file. A missing file counts as empty.
func loadConfig() (*configfile.ConfigFile, error) {
	file, err := config.Load(configDir())
	if err != nil {
		return nil, fmt.Errorf("%w: reading Docker config in %s: %w", provider.ErrUnavailable, configDir(), err)
	}
	return file, nil
}

// proxyEnv returns the proxy variables for containers. Values in the Docker CLI's config take
// precedence over this process's environment.
func proxyEnv(file *configfile.ConfigFile, host string) map[string]string {
	proxy, ok := file.Proxies[host]
	if !ok {
		proxy = file.Proxies["default"]
	}
	configured := map[string]string{
		"HTTP_PROXY":  proxy.HTTPProxy,
		"HTTPS_PROXY": proxy.HTTPSProxy,
		"NO_PROXY":    proxy.NoProxy,
	}
	env := map[string]string{}
	for name, value := range configured {
		if value = cmp.Or(value, os.Getenv(name), os.Getenv(strings.ToLower(name))); value != "" {
			env[name] = value
		}
	}
	return env
}

// hubKey is the key for Docker Hub in the Docker CLI's config.
const hubKey = "https://index.docker.io/v1/"

// Credentials returns the credentials that "docker login" stored for registry, in the config file
// or in a credential helper. It implements provider.Abilities.Credentials.
func Credentials(ctx context.Context, registry string) (provider.Credentials, error) {
	none := provider.Credentials{}
	if err := ctx.Err(); err != nil {
		return none, fmt.Errorf("looking up credentials for %s: %w", registry, err)
	}
	file, err := loadConfig()
	if err != nil {
		return none, err
	}
	key := registry
	if registry == "docker.io" {
		key = hubKey
	}
	auth, err := file.GetAuthConfig(key)
	if err != nil {
		return none, fmt.Errorf("looking up credentials for %s: %w", registry, err)
	}
	return provider.Credentials{Username: auth.Username, Password: auth.Password, IdentityToken: auth.IdentityToken}, nil
}

// credentials is like Credentials, but on Podman it first checks the files of "podman login".
func (p *Provider) credentials(ctx context.Context, registry string) (provider.Credentials, error) {
	if p.traits.authFiles == nil {
		return Credentials(ctx, registry)
	}
	for _, path := range p.traits.authFiles() {
		if found, err := credentialsInFile(path, registry); err != nil {
			return found, fmt.Errorf("looking up credentials for %s in %s: %w", registry, path, err)
		} else if found != (provider.Credentials{}) {
			return found, nil
		}
	}
	return Credentials(ctx, registry)
}

func credentialsInFile(path, registry string) (provider.Credentials, error) {
	text, err := input.Credentials.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return provider.Credentials{}, nil
	}
	if err != nil {
		return provider.Credentials{}, err
	}
	file := configfile.New(path)
	if err := file.LoadFromReader(bytes.NewReader(text)); err != nil {
		return provider.Credentials{}, err
	}
	auth, err := file.GetCredentialsStore(registry).Get(registry)
	return provider.Credentials{Username: auth.Username, Password: auth.Password, IdentityToken: auth.IdentityToken}, err
}

// podmanAuthFiles returns the paths of Podman's credential files; see containers-auth.json(5).
func podmanAuthFiles() []string {
	if path := os.Getenv("REGISTRY_AUTH_FILE"); path != "" {
		return []string{path}
	}
	session := fmt.Sprintf("/run/containers/%d/auth.json", os.Getuid())
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		session = filepath.Join(dir, "containers", "auth.json")
	}
	home, _ := os.UserHomeDir() // see configDir
	return []string{session, filepath.Join(cmp.Or(os.Getenv("XDG_CONFIG_HOME"), filepath.Join(home, ".config")), "containers", "auth.json")}
}
