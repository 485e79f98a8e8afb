package kubeadm

import (
	"encoding/base64"
	"slices"
	"strings"
)

// EncryptionKeySize is the size in bytes of the key that encrypts Secrets.
const EncryptionKeySize = 32

// Configuration files for kube-apiserver in a hardened cluster.
const (
	// EncryptionFile contains the key that encrypts Secrets. Only control plane nodes have it.
	EncryptionFile     = PolicyDir + "/encryption.yaml"
	admissionFile      = PolicyDir + "/admission.yaml"
	authenticationFile = PolicyDir + "/authentication.yaml"
)

// strongCiphers are the TLS 1.2 cipher suites that the CIS benchmark allows. All TLS 1.3 suites are
// strong.
var strongCiphers = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
}

// hardenedArgs are the flags for a hardened cluster, in addition to securityArgs.
var hardenedArgs = map[string][]arg{
	"apiServer": {
		{"admission-control-config-file", admissionFile},
		// NodeRestriction is kubeadm's default. DenyServiceExternalIPs stops Services from
		// hijacking external IPs.
		{"enable-admission-plugins", "NodeRestriction,DenyServiceExternalIPs"},
		{"authentication-config", authenticationFile},
		{"encryption-provider-config", EncryptionFile},
		// Kubelet serving certificates are signed by the cluster CA; see package pki.
		{"kubelet-certificate-authority", "/etc/kubernetes/pki/ca.crt"},
		// By default, the API server extends pods' service account tokens to a year.
		{"service-account-extend-token-expiration", "false"},
		{"tls-cipher-suites", strings.Join(strongCiphers, ",")},
		// Values from the CIS benchmark.
		{"audit-log-maxsize", "100"},
		{"audit-log-maxbackup", "10"},
	},
}

// hardenedKubelet is the kubelet configuration for a hardened cluster. It omits
// protectKernelDefaults, which would stop the kubelet from starting if the host's sysctls differ
// from the expected values.
var hardenedKubelet = object{
	// Use the RuntimeDefault seccomp profile for pods that do not set one.
	"seccompDefault":         true,
	"enableProfilingHandler": false,
	"tlsCipherSuites":        strongCiphers,
	"tlsMinVersion":          "VersionTLS12",
}

// exempt lists the system namespaces to which Pod Security admission does not apply.
var exempt = []string{"kube-system", "local-path-storage", "metallb-system"}

// admission is the API server's admission configuration. It enforces the Pod Security "baseline"
// level unless a namespace's labels set another level. Violations of the "restricted" level are
// recorded in the audit log.
var admission = object{
	"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration",
	"plugins": []any{object{
		"name": "PodSecurity",
		"configuration": object{
			"apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
			"defaults": object{
				"enforce": "baseline", "enforce-version": "latest",
				"warn": "baseline", "warn-version": "latest",
				"audit": "restricted", "audit-version": "latest",
			},
			"exemptions": object{"namespaces": exempt},
		},
	}},
}

// healthPaths are the endpoints that allow anonymous access, because load balancers have no client
// certificate.
var healthPaths = []string{"/healthz", "/livez", "/readyz"}

func (r *renderer) authentication() object {
	var conditions []any
	for _, path := range healthPaths {
		conditions = append(conditions, object{"path": path})
	}
	return object{
		"apiVersion": "apiserver.config.k8s.io/" + r.release.authentication, "kind": "AuthenticationConfiguration",
		"anonymous": object{"enabled": true, "conditions": conditions},
	}
}

// encryption returns the configuration that encrypts Secrets in etcd. Existing unencrypted Secrets
// remain readable.
func encryption(key []byte) object {
	return object{
		"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
		"resources": []any{object{
			"resources": []any{"secrets"},
			"providers": []any{
				object{"secretbox": object{"keys": []any{object{"name": "kluster-1", "secret": base64.StdEncoding.EncodeToString(key)}}}},
				object{"identity": object{}},
			},
		}},
	}
}

// resolveAuthentication fixes two flag settings that would break kube-apiserver. It replaces
// --anonymous-auth=false, which fails the kubelet's probes, with an --authentication-config that
// allows anonymous health checks only. If the user's flags conflict with kluster's
// --authentication-config, it drops kluster's flag.
func resolveAuthentication(api object) {
	args, ok := argsOf(api["extraArgs"])
	if !ok {
		return
	}
	file, named := valueOf(args, "authentication-config")
	usesOIDC := slices.ContainsFunc(args, func(a arg) bool { return strings.HasPrefix(a.name, "oidc-") })
	switch anonymous, set := valueOf(args, "anonymous-auth"); {
	case named && file != authenticationFile:
		return
	case set && anonymous == "false" && !usesOIDC:
		args = append(without(args, map[string]bool{"anonymous-auth": true, "authentication-config": true}), arg{"authentication-config", authenticationFile})
	case named && (set || usesOIDC):
		args = without(args, map[string]bool{"authentication-config": true})
	default:
		return
	}
	api["extraArgs"] = argList(args)
}

// enableAnonymousGate enables the feature gate that kluster's authentication file requires. It
// keeps the user's other feature gates.
func (r *renderer) enableAnonymousGate(api object) {
	args, _ := argsOf(api["extraArgs"])
	if file, _ := valueOf(args, "authentication-config"); file != authenticationFile || r.release.anonymousGate == "" {
		return
	}
	gates, _ := valueOf(args, featureGates)
	setArg(api, featureGates, strings.TrimPrefix(gates+","+r.release.anonymousGate+"=true", ","))
}
