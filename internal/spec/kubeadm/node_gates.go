package kubeadm

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// gatesOf returns the gates in a node's patched documents.
func (r *renderer) gatesOf(n clusterconfig.Node, registration object) []Gate {
	version := r.in.Cluster.KubernetesVersion
	ofKubelet := Gate{Version: cmp.Or(n.KubernetesVersion, version)}

	// The kubelet's flag overrides its configuration file.
	kubelet := gatesInDocument(r.nodeKubelet)
	kubeletArgs, _ := argsOf(child(registration, "nodeRegistration")["kubeletExtraArgs"])
	maps.Copy(kubelet, gatesInFlags(kubeletArgs))

	gates := slices.Concat(
		listGates(ofKubelet, kubelet),
		listGates(Gate{Version: version}, gatesInDocument(r.proxy)),
		listGates(Gate{Version: version, OfKubeadm: true}, gatesInDocument(r.cluster)),
	)
	for _, name := range components {
		args, _ := argsOf(child(r.cluster, name)["extraArgs"])
		_, isEmulated := valueOf(args, "emulated-version")
		gates = append(gates, listGates(Gate{Version: version, IsEmulated: isEmulated}, gatesInFlags(args))...)
	}
	return gates
}

// listGates returns a copy of a gate for each name and value.
func listGates(like Gate, values map[string]bool) []Gate {
	var gates []Gate
	for _, name := range slices.Sorted(maps.Keys(values)) {
		like.Name = name
		like.Value = values[name]
		gates = append(gates, like)
	}
	return gates
}

func gatesInDocument(doc object) map[string]bool {
	gates := map[string]bool{}
	for name, value := range child(clone(doc), "featureGates") {
		if isOn, isBool := value.(bool); isBool {
			gates[name] = isOn
		}
	}
	return gates
}

// gatesInFlags reads flags such as --feature-gates=A=true,kube:B=false. The component reports malformed ones.
func gatesInFlags(args []arg) map[string]bool {
	gates := map[string]bool{}
	for _, a := range args {
		if a.name != featureGates {
			continue
		}
		for pair := range strings.SplitSeq(a.value, ",") {
			name, text, _ := strings.Cut(pair, "=")
			if isOn, err := strconv.ParseBool(strings.TrimSpace(text)); err == nil {
				gates[strings.TrimPrefix(strings.TrimSpace(name), "kube:")] = isOn
			}
		}
	}
	return gates
}
