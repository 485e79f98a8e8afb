// Package mirrors reads a node's registry mirrors and implements a mirror proxy for Docker Engine,
// which only supports mirrors for Docker Hub.
//
// Docker sends all pulls through the proxy (HTTPS_PROXY). Traffic to registries without mirrors is
// tunneled and stays encrypted end to end. For other registries, the proxy terminates TLS with
// certificates from a per-node CA that only Docker trusts. With this design, mirrors can change
// while Docker is running. The node's DNS and its pods are not affected.
package mirrors

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Read merges the node's mirror config files into one entry per registry. The root argument is a
// path prefix, normally "".
func Read(root string) ([]nodespec.Mirror, error) {
	found, _ := filepath.Glob(filepath.Join("/", root, nodespec.MirrorsDir, "*.json")) // the pattern is valid; the result is sorted
	var all []nodespec.Mirror
	for _, file := range found {
		var list []nodespec.Mirror
		if err := files.ReadJSON(file, &list); err != nil {
			return nil, fmt.Errorf("reading a mirror config: %w", err)
		}
		for _, m := range list {
			all = join(all, m)
		}
	}
	return all, nil
}

// join merges m into all, skipping duplicate endpoints.
func join(all []nodespec.Mirror, m nodespec.Mirror) []nodespec.Mirror {
	i := slices.IndexFunc(all, func(o nodespec.Mirror) bool { return o.Of == m.Of })
	if i < 0 {
		i, all = len(all), append(all, nodespec.Mirror{Of: m.Of})
	}
	for _, e := range m.Endpoints {
		if !slices.Contains(all[i].Endpoints, e) {
			all[i].Endpoints = append(all[i].Endpoints, e)
		}
	}
	return all
}
