package provision

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/provider"
)

// Shared holds the files that all nodes of a cluster share. They are read from one control plane.
type Shared struct {
	// AllNodes holds the files that every node needs. CAFiles and ControlPlanes hold the files that
	// only control planes need.
	AllNodes, CAFiles, ControlPlanes []nodespec.File
	// Admin is the admin kubeconfig for use inside the cluster.
	Admin []byte
	CA    *pki.CAs
}

// commonFiles lists the paths that all nodes have in common, each with a filter for file names.
var commonFiles = []struct {
	at    string
	match func(name string) bool
}{
	{nodespec.MirrorsDir, func(name string) bool { return path.Ext(name) == ".json" }},
	{nodespec.AuthoritiesDir, func(name string) bool { return path.Ext(name) == ".crt" }},
	{cluster.PullSecrets, func(string) bool { return true }},
	{"/etc/systemd/system/sockets.target.wants", func(name string) bool { return strings.HasPrefix(name, "kluster-registry@") }},
}

// ReadKeys reads the files listed in pki.Shared from a control plane and returns them by name.
func ReadKeys(ctx context.Context, from cluster.Node) (map[string]nodespec.File, error) {
	all, err := from.ReadTree(ctx, pki.Dir)
	byName := map[string]nodespec.File{}
	for _, f := range all {
		if name := strings.TrimPrefix(f.Path, pki.Dir+"/"); slices.Contains(pki.Shared, name) {
			byName[name] = f
		}
	}
	return byName, err
}

// ReadShared reads the files that a new node needs, such as the CAs, from an existing control
// plane. The mounted argument lists extra paths to read: those that control plane pods mount.
func ReadShared(ctx context.Context, from cluster.Node, mounted []string) (*Shared, error) {
	read := func(at string) ([]nodespec.File, error) {
		files, err := from.ReadTree(ctx, at)
		return files, apicall.Ignore(err, func(err error) bool { return errors.Is(err, provider.ErrNotFound) })
	}
	s := &Shared{}
	byName, err := ReadKeys(ctx, from)
	if err != nil {
		return nil, err
	}
	for _, name := range pki.Shared {
		if f, ok := byName[name]; ok {
			s.CAFiles = append(s.CAFiles, f)
		}
	}
	if s.CA, err = pki.Read(byName["ca.crt"].Data, byName["ca.key"].Data, provider.SigningTime(ctx, from.Env.Provider)); err != nil {
		return nil, fmt.Errorf("%s: %w", from.Name, err)
	}
	for _, common := range commonFiles {
		files, err := read(common.at)
		if err != nil {
			return nil, err
		}
		s.AllNodes = append(s.AllNodes, slices.DeleteFunc(files, func(f nodespec.File) bool { return !common.match(path.Base(f.Path)) })...)
	}
	// Skip the PKI directory and paths outside /etc, because their contents differ between nodes.
	mounted = slices.DeleteFunc(slices.Clone(mounted), func(at string) bool { return cluster.Within(at, pki.Dir) || !cluster.Within(at, "/etc") })
	for _, at := range append(mounted, nodespec.RecordFile, nodespec.ReadyFile) {
		files, err := read(at)
		if err != nil {
			return nil, err
		}
		s.ControlPlanes = append(s.ControlPlanes, files...)
	}
	s.Admin, err = from.ReadFile(ctx, cluster.AdminConf)
	return s, err
}
