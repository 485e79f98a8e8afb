package registryserver

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// Paths in a registry's container.
const (
	binary  = "/usr/local/bin/registry"
	dataDir = "/var/lib/registry"
	// This directory and its files are readable only by root.
	configDir  = "/etc/registry"
	configFile = configDir + "/config.yml"
	// helperFile is a Docker credential helper that prints credentialsFile. See helperOf.
	helperFile      = configDir + "/credential-helper"
	credentialsFile = configDir + "/credentials.json"
)

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

const (
	// startTimeout limits the wait for a registry to respond. It is polled every pollInterval.
	startTimeout = 30 * time.Second
	pollInterval = 100 * time.Millisecond
	// rollbackTimeout is the timeout for removing a registry that failed to start.
	rollbackTimeout = time.Minute
	// upstreamTimeout is the timeout for probing an upstream.
	upstreamTimeout = 5 * time.Second
)

// start configures a registry, and starts it if it is not running.
func (m *Servers) start(ctx context.Context, n provider.Node, s Spec) error {
	files, err := filesOf(s)
	if err != nil {
		return err
	}
	if err := m.put(ctx, n, files...); err != nil {
		return err
	}
	if n.State != provider.StateRunning {
		if err := m.leaveDeletedNetworks(ctx, n); err != nil {
			return err
		}
		if err := m.provider.StartNode(ctx, n.ID); err != nil {
			return err
		}
	}
	return m.waitReady(ctx, n)
}

// leaveDeletedNetworks detaches a registry from networks that were deleted while the registry was
// stopped. Otherwise the registry would fail to start.
func (m *Servers) leaveDeletedNetworks(ctx context.Context, n provider.Node) error {
	if len(n.Networks) == 0 {
		return nil
	}
	networks, err := m.provider.Networks(ctx, nil)
	if err != nil {
		return err
	}
	for _, name := range n.Networks {
		if !slices.ContainsFunc(networks, func(network provider.Network) bool { return network.Name == name && isAttached(n, network) }) {
			if err := m.provider.Abilities().Connector.Disconnect(ctx, n.ID, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// isAttached reports whether a container is attached to the given network. An attachment to a
// deleted network with the same name does not count.
func isAttached(n provider.Node, network provider.Network) bool {
	id := n.NetworkIDs[network.Name]
	return slices.Contains(n.Networks, network.Name) && (id == "" || id == network.ID)
}

// waitReady waits until a registry responds, or its container is removed.
func (m *Servers) waitReady(ctx context.Context, n provider.Node) error {
	probe := []string{"curl", "--silent", "--show-error", "--fail", "--max-time", "2", "--noproxy", "*", fmt.Sprintf("http://127.0.0.1:%d/v2/", port)}
	var last error
	err := wait.PollUntilContextTimeout(ctx, pollInterval, startTimeout, true, func(ctx context.Context) (bool, error) {
		if last = m.provider.Exec(ctx, n.ID, provider.Command{Args: probe}); errors.Is(last, provider.ErrNotFound) {
			return false, last // the container was removed
		}
		return last == nil, nil
	})
	if err == nil || errors.Is(err, provider.ErrNotFound) {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	err = fmt.Errorf("no response after %s: %w", startTimeout, last)
	var output strings.Builder
	if m.provider.Logs(ctx, n.ID, provider.LogOptions{}, &output) == nil && output.Len() > 0 {
		err = failure.With(err, failure.Output(output.String()))
	}
	return err
}

// checkUpstream warns if a pull-through cache cannot reach its upstream registry. This is not an
// error, because the cache can still serve the images that it has stored.
func (m *Servers) checkUpstream(ctx context.Context, n provider.Node, s Spec) {
	if !s.IsCache() {
		return
	}
	probe := []string{"curl", "--silent", "--show-error", "--output", "/dev/null", "--max-time", strconv.Itoa(int(upstreamTimeout.Seconds())), s.URL + "/v2/"}
	var output bytes.Buffer
	err := m.provider.Exec(ctx, n.ID, provider.Command{Args: probe, Stderr: &output})
	if failed := (*provider.ExecError)(nil); errors.As(err, &failed) {
		m.reporter.Note("%s: upstream %s is unreachable (%s); pulls through this empty cache will fail until it is reachable", n.Name, s.URL, strings.TrimSpace(output.String()))
	}
}

// size returns a registry's disk usage in bytes, or 0 if it is unknown.
func (m *Servers) size(ctx context.Context, n provider.Node) int64 {
	if n.State != provider.StateRunning {
		return 0
	}
	var out bytes.Buffer
	if m.provider.Exec(ctx, n.ID, provider.Command{Args: []string{"du", "-sk", dataDir}, Stdout: &out}) != nil {
		return 0
	}
	first, _, _ := strings.Cut(out.String(), "\t")
	kib, _ := strconv.ParseInt(first, 10, 64) // 0 if du printed no number
	return kib << 10
}

// file is a file to copy into a registry's container.
type file struct {
	path string
	mode int64
	text []byte
}

// filesOf returns a registry's config file and, for a cache, its credential helper.
func filesOf(s Spec) ([]file, error) {
	config, err := configOf(s)
	if err != nil {
		return nil, err
	}
	files := []file{{configFile, 0o600, config}}
	if s.IsCache() {
		files = append(files, file{helperFile, 0o700, helperOf(s, credentialsFile)})
	}
	return files, nil
}

func (m *Servers) put(ctx context.Context, n provider.Node, files ...file) error {
	archive, err := pack(files)
	if err != nil {
		return err
	}
	return m.provider.CopyTo(ctx, n.ID, "/", archive)
}

type tree = map[string]any

// configOf returns the registry's config file. A pull-through cache never expires content. It reads
// its credentials from a helper script, so that kluster can update them. Inline credentials would
// also make the cache contact its upstream at startup, which fails offline.
func configOf(s Spec) ([]byte, error) {
	config := tree{
		"version": "0.1",
		"log":     tree{"level": "warn", "accesslog": tree{"disabled": true}},
		"storage": tree{"filesystem": tree{"rootdirectory": dataDir}, "delete": tree{"enabled": true}},
		"http":    tree{"addr": fmt.Sprintf(":%d", port)},
	}
	if s.IsCache() {
		config["proxy"] = tree{
			"remoteurl": s.URL, "ttl": "0s",
			// Do not cache credentials, so that the helper checks every host that asks for them.
			"exec": tree{"command": helperFile, "lifetime": "0s"},
		}
	}
	return yaml.Marshal(config)
}

// pack returns a tar archive of files and their directory.
func pack(files []file) (io.Reader, error) {
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	now := time.Now()
	if err := w.WriteHeader(&tar.Header{Name: configDir[1:] + "/", Mode: 0o700, ModTime: now, Typeflag: tar.TypeDir}); err != nil {
		return nil, err
	}
	for _, f := range files {
		if err := w.WriteHeader(&tar.Header{Name: f.path[1:], Mode: f.mode, ModTime: now, Typeflag: tar.TypeReg, Size: int64(len(f.text))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.text); err != nil {
			return nil, err
		}
	}
	return &buf, w.Close()
}
