// Package userconf starts containerd, Docker Engine and cri-dockerd with the user's configuration files and
// kluster's own settings.
//
// The user's files are never changed or converted. If they lack a required setting, containerd reads a
// copy of the main file, which imports the user's files and then a generated one. Docker Engine has no
// imports, so it reads an amended copy.
package userconf

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// NeedsFile holds the node's containerdconf.Needs.
	NeedsFile = "/etc/kluster/containerd-needs.json"

	runDir      = "/run/kluster/containerd"
	mainFile    = runDir + "/config.toml"
	overlayFile = runDir + "/kluster.toml"
	flagsFile   = runDir + "/flags"
)

// DropIn makes containerd's unit call Prepare. systemd reads the environment file again for ExecStart.
const DropIn = `[Service]
EnvironmentFile=-` + flagsFile + `
ExecStartPre=` + nodespec.NodeBinary + ` containerd-config
ExecStart=
ExecStart=/usr/local/bin/containerd $KLUSTER_FLAGS
`

// Config is the configuration of a node's containerd.
type Config struct {
	Needs containerdconf.Needs
	Files []containerdconf.File
}

// Read returns an error that is fs.ErrNotExist if the node does not use containerd as its CRI runtime.
func Read(root string) (Config, error) {
	var c Config
	if err := files.ReadJSON(root+NeedsFile, &c.Needs); err != nil {
		return c, err
	}

	var err error
	c.Files, err = containerdconf.Load(root)
	return c, err
}

// Prepare writes the files for the next start of containerd, and returns the settings that they override.
func Prepare(root string) ([]containerdconf.Override, error) {
	if err := os.RemoveAll(root + runDir); err != nil {
		return nil, err
	}

	c, err := Read(root)
	if errors.Is(err, fs.ErrNotExist) && !files.Exists(root+containerdconf.MainFile) {
		c.Files = []containerdconf.File{{Table: tomlkeys.Table{"version": int64(2)}}} // containerd needs no file
	} else if err != nil {
		return nil, nil //nolint:nilerr // containerd reads the same files, and reports the problem in its own words
	}

	if err := linkSocket(root, containerdconf.SocketOf(c.Files)); err != nil {
		return nil, err
	}

	overlay := c.Needs.Overlay(c.Files)
	if overlay.Table == nil {
		return nil, nil
	}
	if err := writeTOML(root+overlayFile, overlay.Table); err != nil {
		return nil, err
	}
	if err := writeTOML(root+mainFile, containerdconf.MainWith(c.Files, overlayFile)); err != nil {
		return nil, err
	}
	return overlay.Overrides, files.Write(root+flagsFile, []byte("KLUSTER_FLAGS=--config "+mainFile+"\n"), 0o644)
}

// linkSocket keeps containerd's usual socket working for kluster and the node's tools if the user has moved it.
func linkSocket(root, socket string) error {
	if strings.TrimPrefix(socket, "/var") == containerdconf.Socket { // /var/run is /run
		return nil
	}

	link := root + containerdconf.Socket
	if err := errors.Join(os.MkdirAll(path.Dir(link), 0o711), files.Remove(link)); err != nil {
		return err
	}
	return os.Symlink(socket, link)
}

// writeTOML hides the file from other users, because it may have the credentials of registries.
func writeTOML(file string, table tomlkeys.Table) error {
	text, err := toml.Marshal(table)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", path.Base(file), err)
	}
	return files.Write(file, text, 0o600)
}
