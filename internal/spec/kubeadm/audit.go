package kubeadm

import (
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kube-apiserver uses these paths on every control plane node, in addition to kubeadm's paths.
const (
	// PolicyDir contains kube-apiserver's configuration files. "kubeadm reset" does not delete it,
	// so a node can rejoin after a reset.
	PolicyDir = "/etc/kluster/apiserver"
	// AuditDir contains the audit log and its rotated files.
	AuditDir = "/var/log/kubernetes"
	AuditLog = AuditDir + "/audit.log"

	auditPolicyFile = PolicyDir + "/audit-policy.yaml"
)

// auditArgs are the flags that enable the audit log. The size limits keep the log small compared to
// the cluster's other disk usage.
var auditArgs = []arg{
	{"audit-policy-file", auditPolicyFile},
	{"audit-log-path", AuditLog},
	{"audit-log-maxsize", "50"}, // MB
	{"audit-log-maxbackup", "2"},
	{"audit-log-maxage", "30"}, // days
}

// auditPolicy logs request metadata only, because request bodies can contain Secrets. It skips
// high-volume noise: health checks, and Lease reads and renewals.
var auditPolicy = object{
	"apiVersion": "audit.k8s.io/v1", "kind": "Policy",
	"omitStages": []any{"RequestReceived"},
	"rules": []any{
		object{"level": "None", "nonResourceURLs": []any{"/healthz*", "/livez*", "/readyz*"}},
		object{
			"level": "None", "verbs": []any{"get", "update"},
			"resources": []any{object{"group": "coordination.k8s.io", "resources": []any{"leases"}}},
		},
		object{"level": "Metadata"},
	},
}

// apiServerVolumes are the mounts that kube-apiserver needs for the flags that kluster adds.
var apiServerVolumes = []object{
	{"name": "kluster-policies", "hostPath": PolicyDir, "mountPath": PolicyDir, "readOnly": true, "pathType": "Directory"},
	{"name": "kluster-audit", "hostPath": AuditDir, "mountPath": AuditDir, "readOnly": false, "pathType": "DirectoryOrCreate"},
}

// addAPIServerVolumes adds the apiServerVolumes that kube-apiserver's flags refer to. It runs after
// patching, because a patch may replace extraVolumes or use its own audit policy.
func addAPIServerVolumes(api object) {
	args, ok := argsOf(api["extraArgs"])
	if !ok {
		return
	}
	volumes, _ := api["extraVolumes"].([]any)
	for _, v := range apiServerVolumes {
		dir := str(v, "mountPath")
		used := slices.ContainsFunc(args, func(a arg) bool { return strings.HasPrefix(a.value, dir+"/") })
		if used && !mounted(volumes, dir) {
			volumes = append(volumes, clone(v))
		}
	}
	if len(volumes) > 0 {
		api["extraVolumes"] = volumes
	}
}

// mounted reports whether a volume is already mounted at path.
func mounted(volumes []any, path string) bool {
	return slices.ContainsFunc(volumes, func(v any) bool {
		o, _ := v.(object)
		return strings.TrimRight(str(o, "mountPath"), "/") == path
	})
}

// policyFiles renders the files in PolicyDir. Only root can read them, as the CIS benchmark
// requires for control plane configuration.
func (r *renderer) policyFiles() []nodespec.File {
	docs := map[string]object{auditPolicyFile: auditPolicy}
	if r.in.Cluster.Hardened {
		docs[admissionFile], docs[EncryptionFile] = admission, encryption(r.in.EncryptionKey)
	}
	args, _ := argsOf(child(r.cluster, "apiServer")["extraArgs"])
	if file, _ := valueOf(args, "authentication-config"); file == authenticationFile {
		docs[authenticationFile] = r.authentication()
	}
	var files []nodespec.File
	for _, path := range slices.Sorted(maps.Keys(docs)) {
		files = append(files, nodespec.File{Path: path, Mode: 0o600, Data: encode(docs[path])})
	}
	return files
}
