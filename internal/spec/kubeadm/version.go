package kubeadm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// release describes the version-specific behavior of a kubeadm minor release.
type release struct {
	// api is the configuration API version that kubeadm reads.
	api string
	// phases maps the latest kubeadm's phase names to the names in this release, or to "" if this
	// release lacks the phase.
	phases map[string]string
	// kubeletArgs are additional flags that kubeadm passes to every kubelet.
	kubeletArgs []arg
	// noDropIns is true if the kubelet does not support configuration drop-ins.
	noDropIns bool
	// gates are the kubeadm feature gates to set in every cluster.
	gates object
	// unknown is the list of KubeletConfiguration fields that this release does not support.
	unknown []string
	// instanceConfig is true if kubeadm stores the CRI socket in instance-config.yaml (feature gate
	// NodeLocalCRISocket). Otherwise kubeadm uses a kubelet flag and a Node annotation.
	instanceConfig bool
	// localKubelet is true if control plane kubelets connect to their local API server (feature
	// gate ControlPlaneKubeletLocalMode).
	localKubelet bool
	// authentication is the AuthenticationConfiguration API version, or "" if it is not supported.
	authentication string
	// anonymousGate is the feature gate that lets kube-apiserver limit anonymous access to certain
	// paths. It is set only for releases in which the gate is off by default.
	anonymousGate string
	// pause is the image tag for --pod-infra-container-image, or "" if the kubelet lacks that flag.
	pause string
}

// releases maps minor versions to their behavior. Newer versions use the last entry.
var releases = map[string]release{
	"v1.23": {
		api: v1beta3, noDropIns: true, pause: "3.6", phases: phasesUpToV125, kubeletArgs: []arg{{"container-runtime", "remote"}}, unknown: unknownUpToV126,
		gates: object{"UnversionedKubeletConfigMap": true}, // use the same ConfigMap name as later versions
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
	phasesUpToV129 = withoutPhase(phasesUpToV130, "wait-control-plane") // a phase of "kubeadm join"
	phasesUpToV125 = withoutPhase(phasesUpToV129, "show-join-command")

	unknownUpToV130 = []string{"crashLoopBackOff", "failCgroupV1"}
	unknownUpToV129 = append([]string{"logging.options.text"}, unknownUpToV130...)
	unknownUpToV128 = append([]string{"imageMaximumGCAge"}, unknownUpToV129...)
	unknownUpToV126 = append([]string{"containerRuntimeEndpoint"}, unknownUpToV128...)
)

func withoutPhase(phases map[string]string, phase string) map[string]string {
	phases = maps.Clone(phases)
	phases[phase] = ""
	return phases
}

func releaseOf(version string) (release, error) {
	minor := semver.MajorMinor(version)
	if minor == "" {
		return release{}, fmt.Errorf("invalid Kubernetes version %q: must be of the form v1.2.3", version)
	}
	if r, ok := releases[minor]; ok {
		return r, nil
	}
	known := slices.SortedFunc(maps.Keys(releases), semver.Compare)
	last := known[len(known)-1]
	if semver.Compare(minor, last) < 0 {
		return release{}, fmt.Errorf("unsupported Kubernetes version %s: supported versions are %s and newer", version, strings.Join(known, ", "))
	}
	return releases[last], nil
}

// named translates phase names for this release and drops the phases that it lacks.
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

// known strips a KubeletConfiguration of the fields that this release does not support.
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

// These are the kubeadm feature gates that users can override in some versions.
const (
	gateInstanceConfig = "NodeLocalCRISocket"
	gateLocalKubelet   = "ControlPlaneKubeletLocalMode"
)

// gate returns the value of a kubeadm feature gate in ClusterConfiguration, or byDefault if it is
// unset.
func gate(cluster object, name string, byDefault bool) bool {
	if on, ok := child(cluster, "featureGates")[name].(bool); ok {
		return on
	}
	return byDefault
}
