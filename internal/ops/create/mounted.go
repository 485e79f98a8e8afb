package create

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/provider"
)

// readMounted returns the content of a file that the user mounts into a node. It returns nil if the
// file is not mounted.
func readMounted(access provider.Access, n clusterconfig.Node, at string) ([]byte, error) {
	m, host := mountOf(n, at)
	if host == "" {
		return nil, nil
	}
	if !access.SeesFiles() {
		return nil, remoteMountError(n, m)
	}
	text, err := input.Credentials.ReadFile(host)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading mounted file %s of node %s: %w", at, n.Name, err)
	}
	return text, nil
}

// mountOf finds the user's mount that contains the given node path. It returns the mount and the
// corresponding host path. The host path is "" if there is no such mount.
func mountOf(n clusterconfig.Node, at string) (m clusterconfig.Mount, host string) {
	for _, other := range n.Mounts {
		if cluster.Within(at, other.ContainerPath) && len(other.ContainerPath) > len(m.ContainerPath) {
			m = other
			host = filepath.Join(m.HostPath, strings.TrimPrefix(at, m.ContainerPath))
		}
	}
	return m, host
}

// withoutMounted filters the files to copy into a node, so that none overwrites a file that the
// user mounted. Users may mount their own CAs and keys, or override an individual configuration
// file. Any other conflict is an error.
func withoutMounted(access provider.Access, n clusterconfig.Node, files []nodespec.File) ([]nodespec.File, error) {
	var kept []nodespec.File
	for _, f := range files {
		m, host := mountOf(n, f.Path)
		if host == "" {
			kept = append(kept, f)
			continue
		}
		if m.ContainerPath == f.Path && !isIdentity(f.Path) {
			continue
		}
		if !access.SeesFiles() {
			return nil, &cluster.InputError{Err: remoteMountError(n, m)}
		}
		_, err := os.Lstat(host)
		switch {
		case err == nil && slices.Contains(pki.Shared, strings.TrimPrefix(f.Path, pki.Dir+"/")):
			// The user mounted this CA or key file. Keep it: createCAs already loaded it for all nodes.
		case errors.Is(err, fs.ErrNotExist) && !m.ReadOnly:
			kept = append(kept, f)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return nil, &cluster.InputError{Err: fmt.Errorf("checking the mount at %s of node %s: %w", m.ContainerPath, n.Name, err)}
		default:
			return nil, &cluster.InputError{Err: fmt.Errorf("mount of %s at %s conflicts with a file that node %s needs: %s", m.HostPath, m.ContainerPath, n.Name, f.Path)}
		}
	}
	return kept, nil
}

// isIdentity reports whether a file ties a node to this cluster. Such files must not be replaced.
func isIdentity(file string) bool {
	return path.Dir(file) == path.Dir(nodespec.NodeFile) || file == nodespec.KubeletConf || file == pki.KubeletClientPEM
}

func remoteMountError(n clusterconfig.Node, m clusterconfig.Mount) error {
	return fmt.Errorf("cannot inspect the mount at %s of node %s: kluster cannot read files on the container engine's host", m.ContainerPath, n.Name)
}

// createCAs generates the cluster's CAs and keys in memory, except those in keys. Files that the user mounts into
// kubeadm's PKI directory take precedence.
func createCAs(cfg *clusterconfig.Cluster, access provider.Access, keys map[string][]byte, now time.Time) (*pki.CAs, error) {
	given := map[string][]byte{}
	for _, n := range cfg.Nodes {
		for _, name := range pki.Shared {
			text, err := readMounted(access, n, path.Join(pki.Dir, name))
			if err != nil {
				return nil, &cluster.InputError{Err: err}
			}
			if before := given[name]; before != nil && text != nil && !bytes.Equal(before, text) {
				return nil, &cluster.InputError{Err: fmt.Errorf("node %s mounts a different %s than the other nodes", n.Name, path.Join(pki.Dir, name))}
			}
			if text != nil {
				given[name] = text
			}
		}
	}
	maps.Copy(keys, given)
	caKeys := pki.ECDSA
	if cfg.KubeadmDefaults {
		caKeys = pki.RSA
	}
	ca, err := pki.New(now, keys, caKeys)
	if err != nil && len(given) > 0 {
		return nil, &cluster.InputError{Err: err}
	}
	return ca, err
}
