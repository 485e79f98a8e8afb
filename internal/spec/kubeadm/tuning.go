package kubeadm

import "maps"

// This file holds kluster's tuning settings, which clusterconfig.Cluster.KubeadmDefaults turns off.
// Each setting must be listed in docs/differences.md.

const (
	// ecdsa selects ECDSA keys, which are much faster to generate than RSA keys.
	ecdsa = "ECDSA-P256"
	// noTimeout effectively disables kubeadm's timeouts. kluster has its own timeout, and detects
	// components that fail to start.
	noTimeout = "24h0m0s"
)

var (
	clusterTuning = object{"encryptionAlgorithm": ecdsa}
	kubeletTuning = object{"enableProfilingHandler": false}
	// The bootstrap token can expire early, because kluster does not use it to join nodes.
	initTuning         = object{"bootstrapTokens": []any{object{"ttl": "15m0s"}}}
	registrationTuning = object{"timeouts": object{
		"controlPlaneComponentHealthCheck": noTimeout, "kubeletHealthCheck": noTimeout,
		"kubernetesAPICall": noTimeout, "tlsBootstrap": noTimeout,
	}}
)

// speedArgs raises the controller manager's API rate limit. At the default of 20 QPS, its 200+
// startup requests for service accounts and tokens delay pod creation by ten seconds.
var speedArgs = map[string][]arg{"controllerManager": {{"kube-api-burst", "400"}, {"kube-api-qps", "200"}}}

// securityArgs are flags that a hardened cluster gets even if tuning is off.
var securityArgs = map[string][]arg{
	"apiServer":         append([]arg{{"profiling", "false"}}, auditArgs...),
	"controllerManager": {{"profiling", "false"}},
	"scheduler":         {{"profiling", "false"}},
}

func (r *renderer) tuned() bool { return !r.in.Cluster.KubeadmDefaults }

// tune adds settings to a document, unless tuning is off.
func (r *renderer) tune(doc, settings object) {
	if r.tuned() {
		maps.Copy(doc, clone(settings))
	}
}
