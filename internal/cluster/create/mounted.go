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

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/pki"
)

// makeAuthorities makes the cluster's keys, in memory. Those that the user mounts into a
// control plane, where kubeadm looks for them, are used instead.
func (c *creation) makeAuthorities() error {
	given := map[string][]byte{}
	for _, n := range c.Cfg.Nodes {
		for _, name := range pki.Shared {
			text, err := c.readMounted(n, path.Join(pki.Dir, name))
			if err != nil {
				return &cluster.InputError{Err: err}
			}
			if before := given[name]; before != nil && text != nil && !bytes.Equal(before, text) {
				return &cluster.InputError{Err: fmt.Errorf("node %s has another %s mounted than the nodes before it", n.Name, path.Join(pki.Dir, name))}
			}
			if text != nil {
				given[name] = text
			}
		}
	}
	keys := c.savedKeys()
	maps.Copy(keys, given)
	caKeys := pki.ECDSA
	if c.Cfg.KubeadmDefaults {
		caKeys = pki.RSA
	}
	ca, err := pki.New(time.Now(), keys, caKeys)
	if err != nil && len(given) > 0 {
		return &cluster.InputError{Err: err}
	}
	c.CA = ca
	return err
}

// readMounted reads what a user's mount puts at a path of a node; nil if nothing does.
func (c *creation) readMounted(n config.Node, at string) ([]byte, error) {
	m, host := mountOf(n, at)
	if host == "" {
		return nil, nil
	}
	if !c.access.SeesFiles() {
		return nil, blindMountError(n, m)
	}
	text, err := os.ReadFile(host)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading what is mounted at %s of node %s: %w", at, n.Name, err)
	}
	return text, nil
}

// mountOf is the user's mount that a path of a node lies in, and where that is on the host.
func mountOf(n config.Node, at string) (m config.Mount, host string) {
	for _, other := range n.Mounts {
		if cluster.Within(at, other.ContainerPath) && len(other.ContainerPath) > len(m.ContainerPath) {
			m = other
			host = filepath.Join(m.HostPath, strings.TrimPrefix(at, m.ContainerPath))
		}
	}
	return m, host
}

// besideMounted are the files of a node that do not lie in a mount of the user's already:
// nothing of theirs is ever written over. A configuration file that they mount by itself
// replaces kluster's; any other conflict is an error.
func (c *creation) besideMounted(n config.Node, files []nodespec.File) ([]nodespec.File, error) {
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
		if !c.access.SeesFiles() {
			return nil, &cluster.InputError{Err: blindMountError(n, m)}
		}
		_, err := os.Lstat(host)
		switch {
		case err == nil && slices.Contains(pki.Shared, strings.TrimPrefix(f.Path, pki.Dir+"/")):
			// It was read, and is what all nodes go by.
		case errors.Is(err, fs.ErrNotExist) && !m.ReadOnly:
			kept = append(kept, f)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return nil, &cluster.InputError{Err: fmt.Errorf("the mount at %s of node %s: %w", m.ContainerPath, n.Name, err)}
		default:
			return nil, &cluster.InputError{Err: fmt.Errorf("the mount of %s at %s is in the way: node %s needs its own %s", m.HostPath, m.ContainerPath, n.Name, f.Path)}
		}
	}
	return kept, nil
}

// isIdentity reports whether a file ties a node to this cluster, so that no other can replace it.
func isIdentity(file string) bool {
	return path.Dir(file) == path.Dir(nodespec.NodeFile) || file == nodespec.KubeletConf || file == pki.KubeletClientPEM
}

// blindMountError is a mount at a place where kluster must know what is there.
func blindMountError(n config.Node, m config.Mount) error {
	return fmt.Errorf("the mount at %s of node %s cannot be looked into from here: it is a folder of the engine's machine", m.ContainerPath, n.Name)
}
