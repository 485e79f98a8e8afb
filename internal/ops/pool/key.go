package pool

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/prepare"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

// poolKey identifies the clusters that can serve a configuration. It depends on the content of files
// and images, and not on where a client keeps them.
type poolKey struct {
	// content is equal for clusters that differ at most in the content of their prepared images.
	content string
	// images holds a digest of that content for each entry of prepare.images.
	images []string
	// imagesByID holds the digests that older releases recorded for the same images.
	imagesByID []string
	// inputs are what content covers besides the configuration.
	inputs []input
	former formerKey
}

func (k poolKey) inputDigests() []string {
	return slices.Sorted(slices.Values(xslices.Map(k.inputs, func(in input) string { return in.digest })))
}

// changeSince says which of k's inputs an older cluster lacks.
func (k poolKey) changeSince(old source) string {
	if old.Key == "" {
		return "its files or images have changed"
	}
	if old.Key == k.content {
		return "it was created with another build of the prepared images"
	}
	const most = 3
	var names []string
	for _, in := range k.inputs {
		if !slices.Contains(old.Inputs, in.digest) {
			names = append(names, in.name)
		}
	}
	switch {
	case len(names) == 0:
		return "the configuration has changed"
	case len(names) == 1:
		return names[0] + " has changed"
	case len(names) > most:
		names = append(names[:most], fmt.Sprintf("%d more", len(names)-most))
	}
	return strings.Join(names, ", ") + " have changed"
}

func (e *engine) key(ctx context.Context, cfg *clusterconfig.Cluster) (poolKey, error) {
	prepared, err := prepare.InputsOf(ctx, e.cache, cfg.Prepare)
	if err != nil {
		return poolKey{}, &cluster.InputError{Err: err}
	}
	inputs, err := e.inputs(ctx, cfg, prepared)
	if err != nil {
		return poolKey{}, err
	}
	byName := map[string]input{}
	for _, in := range inputs {
		byName[in.name] = in
	}
	digestOf := func(name string) string { return byName[name].digest }
	isImage := func(in input) bool { return slices.Contains(cfg.Prepare.Images, in.name) }

	key := poolKey{images: xslices.Map(cfg.Prepare.Images, digestOf), inputs: slices.DeleteFunc(slices.Clone(inputs), isImage)}
	key.imagesByID = xslices.Map(cfg.Prepare.Images, func(name string) string { return byName[name].byID })
	key.content = hash(portable(cfg, prepared, digestOf), key.inputDigests())

	located := func(in input) []string { return in.located }
	key.former = formerKey{
		pool:   naming.PoolPrefix + hash(e.client, renamed(cfg, "pool"), xslices.FlatMap(inputs, located)),
		base:   hash(e.client, renamed(cfg, "pool"), xslices.FlatMap(key.inputs, located)),
		images: xslices.Map(cfg.Prepare.Images, func(name string) string { return hash(byName[name].located) }),
	}
	return key, nil
}

// portable returns a copy of cfg that has digests in place of the paths of files that a create reads.
// The paths of mounts stay, because nodes keep using them.
func portable(cfg *clusterconfig.Cluster, in prepare.Inputs, digestOf func(path string) string) *clusterconfig.Cluster {
	manifest := func(path string) string { return hash(xslices.Map(in.Manifests[path], digestOf)) }
	chart := func(c v1alpha1.Chart) v1alpha1.Chart {
		if filepath.IsAbs(c.Chart) {
			c.Chart = digestOf(c.Chart)
		}
		c.ValuesFiles = xslices.Map(c.ValuesFiles, digestOf)
		return c
	}
	c := renamed(cfg, "pool")
	c.CertificateAuthorities = xslices.Map(c.CertificateAuthorities, func(ca clusterconfig.CAFile) clusterconfig.CAFile {
		return clusterconfig.CAFile{PEM: ca.PEM}
	})
	c.Prepare.Manifests = xslices.Map(c.Prepare.Manifests, manifest)
	c.Prepare.Charts = xslices.Map(c.Prepare.Charts, chart)
	c.Prepare.Steps = xslices.Map(c.Prepare.Steps, func(s v1alpha1.PrepareStep) v1alpha1.PrepareStep {
		s.Manifest = manifest(s.Manifest)
		if s.Chart != nil {
			s.Chart = new(chart(*s.Chart))
		}
		return s
	})
	c.Prepare.Images = xslices.Map(c.Prepare.Images, func(image string) string {
		if filepath.IsAbs(image) {
			return "file"
		}
		return image
	})
	return c
}

// OriginOf identifies a configuration file and the overrides for it. A private pool's cluster is
// outdated if the same origin now gives another configuration. The result is "" unless file is a
// regular file.
func OriginOf[T any](file string, overrides T) string {
	path, err := filepath.Abs(file)
	if info, statErr := os.Stat(path); cmp.Or(err, statErr) != nil || !info.Mode().IsRegular() {
		return ""
	}
	return hash(path, overrides)
}

// hash returns a digest of the values that is short enough for a cluster name.
func hash(values ...any) string {
	sum := sha256.Sum256(encode.JSON(values))
	return hex.EncodeToString(sum[:5])
}

// renamed returns a copy of cfg with another name. Node names begin with the cluster's name.
func renamed(cfg *clusterconfig.Cluster, name string) *clusterconfig.Cluster {
	c := *cfg
	c.Name, c.Asked.Name, c.Nodes = name, name, slices.Clone(cfg.Nodes)
	for i, n := range c.Nodes {
		c.Nodes[i].Name = name + strings.TrimPrefix(n.Name, cfg.Name)
	}
	return &c
}

// fixedAddresses returns the host ports and node subnets that cfg sets, which only one cluster can have.
func fixedAddresses(cfg *clusterconfig.Cluster) (addresses []string) {
	net := cfg.Networking
	ports := slices.Concat(net.LoadBalancerPorts, xslices.FlatMap(cfg.Nodes, func(n clusterconfig.Node) []clusterconfig.PortMapping { return n.Ports }))
	for _, p := range append(ports, clusterconfig.PortMapping{HostPort: net.APIServerPort}) {
		if p.HostPort != 0 {
			addresses = append(addresses, fmt.Sprint("port ", p.HostPort))
		}
	}
	for _, subnet := range net.NodeSubnets {
		addresses = append(addresses, subnet.String())
	}
	return addresses
}
