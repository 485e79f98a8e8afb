package pool

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/create"
	"github.com/kluster-project/kluster/internal/prepare"
	"github.com/kluster-project/kluster/provider"
)

// key identifies the pool for a configuration. Clusters with the same key are interchangeable.
func (e *engine) key(ctx context.Context, cfg *clusterconfig.Cluster) (string, error) {
	inputs, err := e.inputs(ctx, cfg)
	if err != nil {
		return "", err
	}
	return hash(e.scope, renamed(cfg, "pool"), inputs), nil
}

// inputs returns the digests of the files and the IDs of the images that cfg refers to.
func (e *engine) inputs(ctx context.Context, cfg *clusterconfig.Cluster) ([]string, error) {
	fallback, err := create.DefaultImage(ctx, e.env, cfg)
	if err != nil {
		return nil, err
	}
	prepared, err := prepare.InputsOf(cfg.Prepare)
	if err != nil {
		return nil, &cluster.InputError{Err: err}
	}
	ids, err := digestFiles(ctx, prepared.Paths)
	if err != nil {
		return nil, err
	}
	mounts := xslices.FlatMap(cfg.Nodes, func(n clusterconfig.Node) []clusterconfig.Mount { return n.Mounts })
	for _, path := range xslices.Distinct(xslices.Map(mounts, func(m clusterconfig.Mount) string { return m.HostPath })) {
		ids = append(ids, digestMount(path)...)
	}
	if cfg.Proxy == nil { // the nodes get the host's proxy
		ids = append(ids, xslices.Distinct(xslices.Map(proxyVariables, setVariable))...)
	}
	images := xslices.Map(cfg.Nodes, func(n clusterconfig.Node) string { return cmp.Or(n.Image, fallback) })
	for _, ref := range xslices.Distinct(append(images, prepared.Images...)) {
		lookUp := e.env.Provider.Image
		if slices.Contains(prepared.Images, ref) {
			lookUp = e.env.ImageStore().Image
		}
		img, err := lookUp(ctx, ref)
		if err != nil && !errors.Is(err, provider.ErrNotFound) { // cluster creation reports a missing image later
			return nil, err
		}
		ids = append(ids, cmp.Or(img.ID, ref))
	}
	return ids, nil
}

var proxyVariables = []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"}

// setVariable returns "NAME=VALUE", or "" if the variable is empty.
func setVariable(name string) string {
	if os.Getenv(name) == "" {
		return ""
	}
	return name + "=" + os.Getenv(name)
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

// usesFixedAddresses reports whether cfg sets a host port or a node subnet, which only one cluster
// can have.
func usesFixedAddresses(cfg *clusterconfig.Cluster) bool {
	net := cfg.Networking
	ports := slices.Concat(net.LoadBalancerPorts, xslices.FlatMap(cfg.Nodes, func(n clusterconfig.Node) []clusterconfig.PortMapping { return n.Ports }))
	return net.APIServerPort != 0 || len(net.NodeSubnets) > 0 ||
		slices.ContainsFunc(ports, func(p clusterconfig.PortMapping) bool { return p.HostPort != 0 })
}
