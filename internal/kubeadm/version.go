package kubeadm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// release is how kubeadm's minor versions differ in what they leave in a node.
type release struct {
	// api is the version of its own configuration that kubeadm reads.
	api string
	// phases of kubeadm that newer ones have and this one calls otherwise, or "" if it has none.
	phases map[string]string
	// kubeletArgs are further flags that kubeadm gives to every kubelet.
	kubeletArgs []arg
	// noDropIns: the kubelet reads no drop-ins.
	noDropIns bool
	// gates are kubeadm's own feature gates that every cluster has.
	gates object
	// unknown are fields of KubeletConfiguration that it does not have.
	unknown []string
	// instanceConfig: the runtime's socket is in instance-config.yaml, and not
	// in a kubelet flag and an annotation of the node (gate NodeLocalCRISocket).
	instanceConfig bool
	// localKubelet: kubelets of control planes talk to their own API server (gate
	// ControlPlaneKubeletLocalMode).
	localKubelet bool
	// authentication is the version of AuthenticationConfiguration, "" if kube-apiserver reads none.
	authentication string
	// anonymousGate is the feature gate, off in that version, without which kube-apiserver
	// refuses a file that says what may be asked anonymously.
	anonymousGate string
	// pause is the tag of the pause image in the kubelet's flags; "" where the
	// kubelet has no such flag any more.
	pause string
}

// releases by minor version. Newer ones than the last are taken to be like it.
var releases = map[string]release{
	"v1.23": {
		api: v1beta3, noDropIns: true, pause: "3.6", phases: phasesUpToV125, kubeletArgs: []arg{{"container-runtime", "remote"}}, unknown: unknownUpToV126,
		gates: object{"UnversionedKubeletConfigMap": true}, // as later ones name it
	},
	"v1.25": {
		api: v1beta3, noDropIns: true, pause: "3.8", phases: phasesUpToV125, kubeletArgs: []arg{{"container-runtime", "remote"}}, unknown: unknownUpToV126,
	},
	"v1.26": {api: v1beta3, noDropIns: true, pause: "3.9", phases: phasesUpToV129, unknown: unknownUpToV126},
	"v1.27": {api: v1beta3, noDropIns: true, pause: "3.9", phases: phasesUpToV129, unknown: unknownUpToV128},
	// Kubelets v1.28 and v1.29 refuse --config-dir unless an environment variable enables the alpha feature.
	"v1.28": {api: v1beta3, noDropIns: true, pause: "3.9", phases: phasesUpToV129, unknown: unknownUpToV128},
	"v1.29": {api: v1beta3, noDropIns: true, pause: "3.9", phases: phasesUpToV129, unknown: unknownUpToV129},
	"v1.30": {api: v1beta3, pause: "3.9", phases: phasesUpToV130, unknown: unknownUpToV130},
	"v1.31": {api: v1beta4, authentication: "v1beta1", anonymousGate: "AnonymousAuthConfigurableEndpoints", pause: "3.10"},
	"v1.32": {api: v1beta4, authentication: "v1beta1", pause: "3.10"},
	"v1.33": {api: v1beta4, localKubelet: true, authentication: "v1beta1", pause: "3.10"},
	"v1.34": {api: v1beta4, localKubelet: true, instanceConfig: true, authentication: "v1", pause: "3.10.1"},
	"v1.35": {api: v1beta4, localKubelet: true, instanceConfig: true, authentication: "v1"},
	"v1.36": {api: v1beta4, localKubelet: true, instanceConfig: true, authentication: "v1"},
}

var (
	phasesUpToV130 = map[string]string{"etcd-join": "control-plane-join/etcd", "kubelet-wait-bootstrap": ""}
	phasesUpToV129 = alsoLacking(phasesUpToV130, "wait-control-plane") // of "kubeadm join"
	phasesUpToV125 = alsoLacking(phasesUpToV129, "show-join-command")

	unknownUpToV130 = []string{"crashLoopBackOff", "failCgroupV1"}
	unknownUpToV129 = append([]string{"logging.options.text"}, unknownUpToV130...)
	unknownUpToV128 = append([]string{"imageMaximumGCAge"}, unknownUpToV129...)
	unknownUpToV126 = append([]string{"containerRuntimeEndpoint"}, unknownUpToV128...)
)

func alsoLacking(phases map[string]string, phase string) map[string]string {
	phases = maps.Clone(phases)
	phases[phase] = ""
	return phases
}

func releaseOf(version string) (release, error) {
	minor := semver.MajorMinor(version)
	if minor == "" {
		return release{}, fmt.Errorf("no Kubernetes version: %q is not of the form v1.2.3", version)
	}
	if r, ok := releases[minor]; ok {
		return r, nil
	}
	known := slices.SortedFunc(maps.Keys(releases), semver.Compare)
	last := known[len(known)-1]
	if semver.Compare(minor, last) < 0 {
		return release{}, fmt.Errorf("no support for Kubernetes %s: known are %s and newer ones", version, strings.Join(known, ", "))
	}
	return releases[last], nil
}

// named gives phases of kubeadm by the names that they have in the release.
func (r release) named(phases []string) []string {
	var names []string
	for _, phase := range phases {
		if other, differs := r.phases[phase]; differs {
			phase = other
		}
		if phase != "" {
			names = append(names, phase)
		}
	}
	return names
}

// known is a KubeletConfiguration without what the release does not have.
func (r release) known(doc object) object {
	for _, field := range r.unknown {
		in, path := doc, strings.Split(field, ".")
		for _, key := range path[:len(path)-1] {
			in = child(in, key)
		}
		delete(in, path[len(path)-1])
	}
	return doc
}

// Gates of kubeadm's own that a user may turn, where the version lets him.
const (
	gateInstanceConfig = "NodeLocalCRISocket"
	gateLocalKubelet   = "ControlPlaneKubeletLocalMode"
)

// gate gives a gate of kubeadm's as ClusterConfiguration sets it, or its default.
func gate(cluster object, name string, byDefault bool) bool {
	if on, ok := child(cluster, "featureGates")[name].(bool); ok {
		return on
	}
	return byDefault
}
