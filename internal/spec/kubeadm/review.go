package kubeadm

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// Review judges a cluster's patches by what each one changes in the nodes' documents. An empty version
// means that it is not known yet. Patches that cannot be parsed or applied are left to Render.
func Review(c *clusterconfig.Cluster, version string) []Flaw {
	shared, _ := parsePatches(c.Patches)
	own := make([]patches, len(c.Nodes))
	count := len(shared.each())
	for i, n := range c.Nodes {
		own[i], _ = parsePatches(n.Patches)
		count += len(own[i].each())
	}
	if count == 0 {
		return nil
	}

	s := schemaOf(version)
	r := &renderer{in: Input{Cluster: c, Addrs: map[string][]netip.Addr{}}}
	r.release, _ = releaseOf(s.minor) // Render reports an unsupported version
	var flaws []Flaw
	for i, n := range c.Nodes {
		r.in.Addrs[n.Name] = []netip.Addr{netip.IPv6Loopback()}
		all := slices.Concat(shared.each(), own[i].each())
		flaws = slices.Concat(flaws, r.reviewEffects(s, n, all), misplaced(c, i, own, shared))
	}

	var distinct []Flaw
	for _, flaw := range flaws {
		if !slices.Contains(distinct, flaw) {
			distinct = append(distinct, flaw)
		}
	}
	return distinct
}

// reviewEffects applies patches one at a time to a node's documents, and checks each one's changes.
func (r *renderer) reviewEffects(s schema, n clusterconfig.Node, all []patches) []Flaw {
	docs := map[kind]object{
		clusterKind: r.clusterConfiguration(), kubeletKind: r.kubeletConfiguration(), proxyKind: r.proxyConfiguration(),
		initKind: r.baseRegistration(n, initKind), joinKind: r.baseRegistration(n, joinKind),
	}
	asked := map[kind]object{}
	for k, doc := range docs {
		asked[k] = r.asked(k, doc)
	}

	var flaws []Flaw
	for _, patch := range all {
		k := patch.kind()
		after, err := patch.apply(k, docs[k], asked[k])
		if err != nil {
			continue
		}
		changes, _ := difference(docs[k], after) // both are objects
		docs[k] = after

		flaws = append(flaws, s.checkStruct(string(k), changes)...)
		for _, m := range patch.merges {
			flaws = append(flaws, s.checkFlagEntries(string(k), m.body)...)
		}
	}
	return flaws
}

// checkFlagEntries finds the misspelled keys in a patch's flags, which a merge by name drops.
func (s schema) checkFlagEntries(path string, patch object) []Flaw {
	var flaws []Flaw
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		flaws = append(flaws, s.checkFlagEntries(path+"."+key, child(patch, key))...)
		if !argLists[key] {
			continue
		}

		entries, _ := patch[key].([]any)
		for _, entry := range entries {
			fields, _ := entry.(object)
			for _, field := range slices.Sorted(maps.Keys(fields)) {
				if field != "name" && field != "value" {
					const format = "flag %q in %s.%s has the key %q, but can only have name and value"
					flaws = append(flaws, s.flaw(Ignored, format, str(fields, "name"), path, key, field)...)
				}
			}
		}
	}
	return flaws
}

// misplaced finds the patches of node i that can never apply to it. own has the patches of all nodes.
func misplaced(c *clusterconfig.Cluster, i int, own []patches, shared patches) []Flaw {
	node, first := c.Nodes[i].Name, c.Nodes[0].Name
	used, unused := joinKind, initKind
	if i == 0 {
		used, unused = initKind, joinKind
	}
	// Nodes with a count share their patches, which then have both kinds.
	hasUsed := slices.ContainsFunc(own[i].each(), func(p patches) bool { return p.kind() == used })
	applied := slices.Concat(shared.each(), own[0].each())

	var flaws []Flaw
	for _, patch := range own[i].each() {
		k := patch.kind()
		isApplied := slices.ContainsFunc(applied, func(other patches) bool { return reflect.DeepEqual(other, patch) })
		var reason string
		switch {
		case k == unused && !hasUsed:
			reason = "that node uses " + string(used)
		case (k == clusterKind || k == proxyKind) && !isApplied:
			reason = "only those of the cluster and of " + first + " apply"
		default:
			continue
		}
		flaws = append(flaws, Flaw{Text: fmt.Sprintf("the patch of %s on node %s has no effect: %s", k, node, reason), Severity: Ignored})
	}
	return flaws
}

// each returns the patches one by one, in the order in which they apply.
func (p patches) each() []patches {
	var all []patches
	for _, m := range p.merges {
		all = append(all, patches{merges: []mergePatch{m}})
	}
	for _, j := range p.json {
		all = append(all, patches{json: []clusterconfig.JSON6902{j}})
	}
	return all
}

// kind returns the kind of a single patch.
func (p patches) kind() kind {
	if len(p.merges) > 0 {
		return p.merges[0].kind
	}
	return kind(p.json[0].Kind)
}
