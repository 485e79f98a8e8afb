// Package setup discovers kluster's environment on the host: the provider, the cache directory, the
// kluster binary and the supported cluster options. Both the CLI and the public Go API use it.
package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"time"

	"golang.org/x/mod/module"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/provider/docker"
)

// connectTimeout is the timeout for the first request to the provider. A container engine that is
// starting or hung accepts connections but does not respond.
const connectTimeout = 20 * time.Second

// Connect connects to the named container engine, or detects one if the name is empty. It returns
// provider.ErrUnavailable if the engine does not respond in time.
func Connect(ctx context.Context, engine string) (provider.Provider, error) {
	return connect(ctx, func(ctx context.Context) (provider.Provider, error) { return docker.NewFor(ctx, engine) })
}

func connect(ctx context.Context, to func(context.Context) (provider.Provider, error)) (provider.Provider, error) {
	timedOut := fmt.Errorf("%w: no response within %v", provider.ErrUnavailable, connectTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, timedOut)
	defer cancel()
	p, err := to(ctx)
	switch {
	case err == nil:
		return p, nil
	case errors.Is(context.Cause(ctx), timedOut):
		return nil, timedOut
	}
	return nil, err
}

// Proxies returns a value for download.Client.Proxies that connects to the container engine only
// when it is called. An unreachable engine has no proxies.
func Proxies(connect func(context.Context) (provider.Provider, error)) func(context.Context) []map[string]string {
	return func(ctx context.Context) []map[string]string {
		engine, err := connect(ctx)
		if err != nil {
			return nil
		}
		host, err := engine.Host(ctx)
		if err != nil {
			return nil
		}
		return host.Proxies()
	}
}

// cacheVariable is the environment variable that overrides the cache directory.
const cacheVariable = "KLUSTER_CACHE"

// CacheDir returns the path of the cache directory.
func CacheDir() (string, error) {
	if dir := os.Getenv(cacheVariable); dir != "" {
		return filepath.Abs(dir)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", failure.With(fmt.Errorf("finding the cache directory: %w", err), failure.Hint("set %s", cacheVariable))
	}
	return filepath.Join(dir, "kluster"), nil
}

const binaryName = "kluster"

// imagesVariable is the environment variable that overrides the repository of published node
// images.
const imagesVariable = "KLUSTER_IMAGES"

// images is the default repository of node images. Only release builds set it, with -ldflags -X.
var images string

const (
	modulePath = "github.com/kluster-project/kluster"
	// releaseImages is where the release workflow publishes the node images of a tag.
	releaseImages = "ghcr.io/kluster-project/node"
)

// Images returns the repository of published node images, or "" if there is none.
func Images() string {
	if repository, set := os.LookupEnv(imagesVariable); set {
		return repository
	}
	if info, ok := debug.ReadBuildInfo(); ok && images == "" && isTagged(info) {
		return releaseImages
	}
	return images
}

// isTagged reports whether the go command downloaded kluster's source at a release tag, for
// "go install" or as a dependency.
func isTagged(info *debug.BuildInfo) bool {
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m.Path == modulePath {
			return m.Sum != "" && m.Replace == nil && !module.IsPseudoVersion(m.Version)
		}
	}
	return false
}

// Binary returns the absolute path of the kluster binary in PATH, or "" if it is not found. It
// searches PATH because the current process may be another binary that uses the Go API.
func Binary() (string, error) {
	found, err := exec.LookPath(binaryName)
	if err != nil {
		return "", nil
	}
	return filepath.Abs(found)
}

// Config returns the options for validating a cluster configuration, including the supported
// versions, runtimes and add-ons.
func Config() (clusterconfig.Options, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return clusterconfig.Options{}, err
	}
	table, err := addonspec.Load()
	if err != nil {
		return clusterconfig.Options{}, err
	}
	return clusterconfig.Options{
		Addons:             table.Names(),
		PodNetworks:        table.PodNetworks(),
		AddonOCIRuntimes:   table.OCIRuntimes(),
		ImageSources:       nodeimages.Sources(),
		KubernetesVersions: catalog.Versions(),
		Runtimes:           cri.Known(),
		OCIRuntimes:        cri.OCINames(),
		RuntimeVersions:    catalog.KnownRuntimes(),
		PathExists: func(path string) bool {
			_, err := os.Stat(path)
			return err == nil
		},
		ReadFile: input.Credentials.ReadFile,
	}, nil
}
