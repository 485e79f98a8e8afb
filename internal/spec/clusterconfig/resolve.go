package clusterconfig

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// rawConfig is the requested configuration from any source, before defaults are applied.
type rawConfig struct {
	v1alpha1.Cluster
	// kind is true if the configuration came from a kind file. kind's defaults and rules then
	// apply.
	kind bool
	// shorthand is true if --nodes was used. That flag makes control plane nodes schedulable.
	shorthand bool
	// patches apply to all nodes, and nodePatches[i] applies to Nodes[i].
	patches     Patches
	nodePatches []Patches
	// notes are messages for the user.
	notes []string
}

// resolve applies defaults to a configuration and validates it. It returns all problems, including
// those already in p, as one *Invalid error.
func resolve(w rawConfig, o Options, p *problems) (*Cluster, error) {
	c := &Cluster{
		Naming:       o.Naming,
		Ephemeral:    w.Ephemeral != nil && *w.Ephemeral,
		Hardened:     w.Hardened != nil && *w.Hardened,
		Privileged:   w.Privileged != nil && *w.Privileged,
		FeatureGates: w.FeatureGates, RuntimeConfig: w.RuntimeConfig, Patches: w.patches, Proxy: w.Proxy,
	}
	c.KubeadmDefaults = w.KubeadmDefaults != nil && *w.KubeadmDefaults
	w.openKindPorts(o)
	resolveVersion(&w, c, o, p)
	resolveRuntimes(&w, c, o, p)
	c.Name = cmp.Or(w.Name, c.Naming.DefaultCluster())
	resolveNodes(&w, c, o, p)
	resolveNetworking(&w, c, o, p)
	resolveAddons(&w, c, o, p)
	resolveSimulated(&w, c, p)
	resolveRegistries(&w, c, p)
	c.Prepare = prepareResolver{o, p}.resolve(w.Prepare)
	c.CertificateAuthorities = readCAs(&w, o, p)
	checkProxy(w.Proxy, p)
	checkName(c, p)
	checkGates(&w, p)
	checkHostPorts(&w, c, p)
	for _, old := range c.Lacking() {
		p.add(old.Field, old.Hint, "%s", old.Message)
	}
	if err := p.err(); err != nil {
		return nil, err
	}
	c.Asked = w.Cluster
	c.Origin = Given
	if w.kind {
		c.Origin = KindFile
	}
	c.Notes = append(c.Notes, w.notes...)
	return c, nil
}

// resolveAddons validates the add-ons and removes duplicates.
func resolveAddons(w *rawConfig, c *Cluster, o Options, p *problems) {
	for i, name := range w.Addons {
		oci := o.AddonOCIRuntimes[name]
		switch {
		case !slices.Contains(o.Addons, name):
			p.add(item("addons", i), nearestOrAll(name, o.Addons), "unknown add-on %q", shorten(name))
		case slices.Contains(o.PodNetworks, name): // add-ons are installed after nodes are Ready, which requires the pod network
			p.add(item("addons", i), "set networking.cni instead, or pass --cni "+name, "%s is a pod network", name)
		case oci != "" && !slices.Contains(c.OCIRuntimes(), oci):
			p.add(item("addons", i), "pass --oci-runtime "+oci, "%s requires the OCI runtime %s, which no node uses", name, oci)
		case !slices.Contains(c.Addons, name):
			c.Addons = append(c.Addons, name)
		}
	}
}

var gateName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9]*$`)

// checkGates validates the syntax of featureGates and runtimeConfig.
func checkGates(w *rawConfig, p *problems) {
	for _, name := range slices.Sorted(maps.Keys(w.FeatureGates)) {
		if !gateName.MatchString(name) {
			p.add(item("featureGates", name), "", "%q is not a valid feature gate name", shorten(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.RuntimeConfig)) {
		at := item("runtimeConfig", name)
		if name == "" || strings.ContainsAny(name, ",= ") {
			p.add(at, `use a key such as "api/all" or "apps/v1"`, "%q is not a valid API name", shorten(name))
		}
		if value := w.RuntimeConfig[name]; value != "" {
			if _, err := strconv.ParseBool(value); err != nil {
				p.add(at, "", "must be true or false, not %q", shorten(value))
			}
		}
	}
}
