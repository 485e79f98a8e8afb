package pool

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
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

// poolKey identifies the clusters that can serve a configuration.
type poolKey struct {
	// pool is equal for clusters that are interchangeable.
	pool string
	// base is equal for clusters that differ only in the content of their prepared images.
	base string
	// images holds a digest of that content for each entry of prepare.images.
	images map[string]string
}

// changedImages returns the prepared images that differ from those in r's cluster.
func (k poolKey) changedImages(r record) []string {
	if r.Pool == k.pool {
		return nil
	}
	return xslices.Filter(slices.Sorted(maps.Keys(k.images)), func(image string) bool { return k.images[image] != r.Images[image] })
}

// input is a file, an image or a setting that shapes a cluster.
type input struct {
	// name is set for the files and images of the prepare section.
	name    string
	digests []string
}

func (e *engine) key(ctx context.Context, cfg *clusterconfig.Cluster) (poolKey, error) {
	inputs, err := e.inputs(ctx, cfg)
	if err != nil {
		return poolKey{}, err
	}
	var all, withoutImages []string
	images := map[string]string{}
	for _, in := range inputs {
		all = append(all, in.digests...)
		if slices.Contains(cfg.Prepare.Images, in.name) {
			images[in.name] = hash(in.digests)
		} else {
			withoutImages = append(withoutImages, in.digests...)
		}
	}
	anonymous := renamed(cfg, "pool")
	return poolKey{pool: poolPrefix + hash(e.scope, anonymous, all), base: hash(e.scope, anonymous, withoutImages), images: images}, nil
}

// inputs returns the files, settings and images that cfg refers to.
func (e *engine) inputs(ctx context.Context, cfg *clusterconfig.Cluster) ([]input, error) {
	prepared, err := prepare.InputsOf(cfg.Prepare)
	if err != nil {
		return nil, &cluster.InputError{Err: err}
	}
	var inputs []input
	for _, path := range prepared.Paths {
		digests, err := digestFiles(ctx, []string{path})
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, input{path, digests})
	}
	mounts := xslices.FlatMap(cfg.Nodes, func(n clusterconfig.Node) []clusterconfig.Mount { return n.Mounts })
	for _, path := range xslices.Distinct(xslices.Map(mounts, func(m clusterconfig.Mount) string { return m.HostPath })) {
		inputs = append(inputs, input{digests: digestMount(path)})
	}
	if cfg.Proxy == nil {
		proxy, err := e.hostProxy(ctx)
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, input{digests: []string{proxy}})
	}
	images, err := e.imageInputs(ctx, cfg, prepared.Images)
	return append(inputs, images...), err
}

// hostProxy returns the proxy settings that nodes get if the configuration has none.
func (e *engine) hostProxy(ctx context.Context) (string, error) {
	host, err := e.env.Provider.Host(ctx)
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(host.ProxyEnv)) {
		settings = append(settings, name+"="+host.ProxyEnv[name])
	}
	return strings.Join(settings, " "), err
}

// imageInputs returns the IDs of the node images and the prepared images.
func (e *engine) imageInputs(ctx context.Context, cfg *clusterconfig.Cluster, prepared []string) ([]input, error) {
	fallback, err := create.DefaultImage(ctx, e.env, cfg)
	if err != nil {
		return nil, err
	}
	var inputs []input
	nodeImages := xslices.Map(cfg.Nodes, func(n clusterconfig.Node) string { return cmp.Or(n.Image, fallback) })
	for _, ref := range xslices.Distinct(slices.Concat(nodeImages, prepared)) {
		name, lookUp := "", e.env.Provider.Image
		if slices.Contains(prepared, ref) {
			lookUp = e.env.ImageStore().Image
		}
		if !slices.Contains(nodeImages, ref) {
			name = ref
		}
		img, err := lookUp(ctx, ref)
		if err != nil && !errors.Is(err, provider.ErrNotFound) { // cluster creation reports a missing image later
			return nil, err
		}
		inputs = append(inputs, input{name, []string{cmp.Or(img.ID, ref)}})
	}
	return inputs, nil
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
