package clusterconfig

import (
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v4"
)

// argLists are the kubeadm fields that changed from string maps to name/value lists in v1beta4.
var argLists = map[string]bool{"extraArgs": true, "kubeletExtraArgs": true}

// obsolete lists, by Kind, the fields that no longer exist in kubeadm's v1beta4. They are dropped
// from patches. The timeouts among them are not needed, since kluster waits for readiness itself.
var obsolete = map[string][]string{
	"ClusterConfiguration": {"apiServer.timeoutForControlPlane", "useHyperKubeImage", "dns.type"},
	"JoinConfiguration":    {"discovery.timeout"},
}

// normalize converts a patch to the newest API version, in place.
func normalize(doc kubePatch, field string, p *problems) bool {
	known := patchKinds[doc.kind]
	set(doc.node, "apiVersion", text(known.newest()))
	remove(doc.node, "metadata") // old kind versions matched patches by metadata.name
	if known.group != kubeadmKind.group {
		return true
	}
	for _, path := range obsolete[doc.kind] {
		if parent, key, nested := strings.Cut(path, "."); nested {
			remove(get(doc.node, parent), key)
		} else {
			remove(doc.node, path)
		}
	}
	return normalizeArgs(doc.node, field, p)
}

// normalizeArgs converts every argument map under n to a list. Null values are kept, because they
// remove the argument.
func normalizeArgs(n *yaml.Node, field string, p *problems) bool {
	ok := true
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i].Value, n.Content[i+1]
		if !argLists[key] {
			ok = normalizeArgs(value, field, p) && ok
			continue
		}
		list, complaint := argList(value)
		if complaint != "" {
			p.add(field, "", "invalid patch: %s %s", key, complaint)
			ok = false
			continue
		}
		n.Content[i+1] = list
	}
	return ok
}

// argList converts an argument map or list to a name/value list.
func argList(n *yaml.Node) (list *yaml.Node, complaint string) {
	if isNull(n) {
		return n, ""
	}
	list = &yaml.Node{Kind: yaml.SequenceNode}
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			list.Content = append(list.Content, arg(n.Content[i].Value, n.Content[i+1]))
		}
	case yaml.SequenceNode:
		for _, entry := range n.Content {
			name := get(entry, "name")
			if isNull(name) || name.Kind != yaml.ScalarNode {
				return nil, "must be a map or a list of name/value pairs"
			}
			list.Content = append(list.Content, listedArg(name.Value, entry))
		}
	default:
		return nil, "must be a map or a list of name/value pairs, not a " + kindName(n)
	}
	for _, entry := range list.Content {
		if v := get(entry, "value"); v != nil && v.Kind != yaml.ScalarNode {
			return nil, "has a " + kindName(v) + " as the value of " + quote(get(entry, "name").Value)
		}
	}
	return list, ""
}

// arg returns an argument list entry, converting a non-null scalar value to a string.
func arg(name string, value *yaml.Node) *yaml.Node {
	switch {
	case isNull(value):
		value = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Value: "null"}
	case value.Kind == yaml.ScalarNode:
		value = text(value.Value)
	}
	return &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{text("name"), text(name), text("value"), value}}
}

// listedArg is like arg for an entry of a list. It keeps misspelled keys, for the check of the patch, and
// adds no null value, which would remove the flag.
func listedArg(name string, entry *yaml.Node) *yaml.Node {
	value := get(entry, "value")
	out := arg(name, value)
	if value == nil {
		remove(out, "value")
	}
	for i := 0; i+1 < len(entry.Content); i += 2 {
		if key := entry.Content[i].Value; key != "name" && key != "value" {
			out.Content = append(out.Content, entry.Content[i:i+2]...)
		}
	}
	return out
}

// nodeMask returns the prefix length of each node's pod CIDR. This is kubeadm's default unless a
// kube-controller-manager patch overrides it. ok is false if the length cannot be determined.
func nodeMask(c *Cluster, v6 bool) (bits int, ok bool) {
	bits, names := 24, map[string]bool{"node-cidr-mask-size": true, "node-cidr-mask-size-ipv4": true}
	if v6 {
		bits, names = 64, map[string]bool{"node-cidr-mask-size": true, "node-cidr-mask-size-ipv6": true}
	}
	for _, j := range c.Patches.KubeadmJSON6902 {
		if strings.Contains(j.Patch, "node-cidr-mask-size") {
			return 0, false
		}
	}
	for _, doc := range c.Patches.Kubeadm {
		roots, err := new(budget).parseYAML([]byte(doc))
		if err != nil || len(roots) != 1 {
			return 0, false
		}
		args := get(get(roots[0], "controllerManager"), "extraArgs")
		for i := 0; args != nil && i < len(args.Content); i++ {
			name, value := get(args.Content[i], "name"), get(args.Content[i], "value")
			if name == nil || !names[name.Value] || isNull(value) {
				continue
			}
			if bits, err = strconv.Atoi(value.Value); err != nil {
				return 0, false
			}
		}
	}
	return bits, true
}
