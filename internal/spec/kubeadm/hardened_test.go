package kubeadm

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

var testKey = bytes.Repeat([]byte{7}, EncryptionKeySize)

func hardened(in *Input) { in.Cluster.Hardened, in.EncryptionKey = true, testKey }

// apiServerOf renders a cluster with the given patch. It returns the apiServer section of the first
// control plane node's ClusterConfiguration.
func apiServerOf(t *testing.T, with func(*Input), patch string) object {
	t.Helper()
	in := input("v1.36.3", 1, 0)
	with(&in)
	in.Cluster.Patches.Kubeadm = []string{patch}
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	for doc := range strings.SplitSeq(file(t, nodes["demo-control-plane-1"], ConfigFile), "---\n") {
		var o object
		if err := yaml.Unmarshal([]byte(doc), &o); err != nil {
			t.Fatal(err)
		}
		if str(o, "kind") == string(clusterKind) {
			return child(o, "apiServer")
		}
	}
	t.Fatal("no ClusterConfiguration")
	return nil
}

func mountPaths(api object) []string {
	var paths []string
	list, _ := api["extraVolumes"].([]any)
	for _, v := range list {
		paths = append(paths, str(v.(object), "mountPath"))
	}
	return paths
}

// The user's audit settings take precedence over kluster's. A directory is mounted only if a flag
// refers to a file in it.
func TestUsersAuditWins(t *testing.T) {
	const kinds = `kind: ClusterConfiguration
apiServer:
  extraArgs: {audit-log-path: /var/log/kubernetes/mine.log, audit-policy-file: /etc/kubernetes/policies/mine.yaml}
  extraVolumes:
  - {name: audit-policies, hostPath: /etc/kubernetes/policies, mountPath: /etc/kubernetes/policies, readOnly: true, pathType: DirectoryOrCreate}
  - {name: audit-logs, hostPath: /var/log/kubernetes, mountPath: /var/log/kubernetes, pathType: DirectoryOrCreate}
`
	none := func(*Input) {}
	for name, test := range map[string]struct {
		with   func(*Input)
		patch  string
		policy string
		paths  []string
	}{
		"nothing":             {none, "", auditPolicyFile, []string{PolicyDir, AuditDir}},
		"kind's example":      {none, kinds, "/etc/kubernetes/policies/mine.yaml", []string{"/etc/kubernetes/policies", AuditDir}},
		"kind's and hardened": {hardened, kinds, "/etc/kubernetes/policies/mine.yaml", []string{"/etc/kubernetes/policies", AuditDir, PolicyDir}},
		"volumes of others":   {none, "kind: ClusterConfiguration\napiServer: {extraVolumes: [{name: x, hostPath: /x, mountPath: /x}]}", auditPolicyFile, []string{"/x", PolicyDir, AuditDir}},
		"to its output":       {none, "kind: ClusterConfiguration\napiServer: {extraArgs: {audit-log-path: '-'}}", auditPolicyFile, []string{PolicyDir}},
		"no audit":            {none, "kind: ClusterConfiguration\napiServer: {extraArgs: {audit-log-path: null, audit-policy-file: null}}", "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			api := apiServerOf(t, test.with, test.patch)
			args, _ := argsOf(api["extraArgs"])
			if policy, _ := valueOf(args, "audit-policy-file"); policy != test.policy {
				t.Errorf("the policy is %q, want %q", policy, test.policy)
			}
			if paths := mountPaths(api); !slices.Equal(paths, test.paths) {
				t.Errorf("mounted %q, want %q", paths, test.paths)
			}
		})
	}
}

// Profiling is disabled in every component unless the user enables it.
func TestNoProfiles(t *testing.T) {
	in := input("v1.36.3", 1, 0)
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	text := file(t, nodes["demo-control-plane-1"], ConfigFile)
	if n := strings.Count(text, "- name: profiling\n    value: \"false\"\n"); n != len(components) {
		t.Errorf("%d of %d components have it off:\n%s", n, len(components), text)
	}
	if !strings.Contains(text, "enableProfilingHandler: false\n") {
		t.Error("kubelets have it on")
	}
	args, _ := argsOf(apiServerOf(t, func(*Input) {}, "kind: ClusterConfiguration\napiServer: {extraArgs: {profiling: 'true'}}")["extraArgs"])
	if on, _ := valueOf(args, "profiling"); on != "true" {
		t.Error("a patch does not turn it on")
	}
}

// kube-apiserver refuses to start if it gets both an authentication file and flags that configure
// the same settings.
func TestConflictingAuthenticationFlags(t *testing.T) {
	for patch, want := range map[string]string{
		"": authenticationFile,
		"kind: ClusterConfiguration\napiServer: {extraArgs: {oidc-issuer-url: https://x}}":             "",
		"kind: ClusterConfiguration\napiServer: {extraArgs: {anonymous-auth: 'true'}}":                 "",
		"kind: ClusterConfiguration\napiServer: {extraArgs: {anonymous-auth: 'false'}}":                authenticationFile,
		"kind: ClusterConfiguration\napiServer: {extraArgs: {authentication-config: /etc/kluster/my}}": "/etc/kluster/my",
	} {
		args, _ := argsOf(apiServerOf(t, hardened, patch)["extraArgs"])
		if got, _ := valueOf(args, "authentication-config"); got != want {
			t.Errorf("%q: authentication-config is %q, want %q", patch, got, want)
		}
	}
}

// The API server's health endpoints stay reachable when the user disables anonymous requests.
func TestAnonymousAuthDisabled(t *testing.T) {
	in := input("v1.36.3", 1, 0)
	in.Cluster.Patches.Kubeadm = []string{"kind: ClusterConfiguration\napiServer: {extraArgs: {anonymous-auth: 'false'}}"}
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	n := nodes["demo-control-plane-1"]
	if text := file(t, n, ConfigFile); strings.Contains(text, "name: anonymous-auth") || !strings.Contains(text, "value: "+authenticationFile) {
		t.Errorf("%s", text)
	}
	if text := file(t, n, authenticationFile); !strings.Contains(text, "path: /livez") {
		t.Errorf("%s", text)
	}
}

// The encryption key is stored in a single root-only file, and only on control plane nodes.
func TestEncryptionKey(t *testing.T) {
	in := input("v1.36.3", 3, 2)
	hardened(&in)
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	secret := []byte(base64.StdEncoding.EncodeToString(testKey))
	for _, n := range in.Cluster.Nodes {
		var holders []string
		for _, f := range nodes[n.Name].Files {
			if !bytes.Contains(f.Data, secret) {
				continue
			}
			holders = append(holders, f.Path)
			if f.Mode != 0o600 {
				t.Errorf("%s of %s has mode %o", f.Path, n.Name, f.Mode)
			}
		}
		var want []string
		if n.Role == nodespec.RoleControlPlane {
			want = []string{EncryptionFile}
		}
		if !slices.Equal(holders, want) {
			t.Errorf("on %s these files hold the key: %q, want %q", n.Name, holders, want)
		}
	}
	in.EncryptionKey = testKey[1:]
	if _, err := Render(in); err == nil {
		t.Error("a short key was taken")
	}
}

// Kubernetes v1.31 rejects the authentication file unless a feature gate is enabled. Later versions
// enable the gate by default, and the newest versions have removed it.
func TestAnonymousGate(t *testing.T) {
	for name, test := range map[string]struct {
		version string
		with    func(*Input)
		want    string
	}{
		"v1.31":            {"v1.31.14", hardened, "AnonymousAuthConfigurableEndpoints=true"},
		"beside a user's":  {"v1.31.14", func(in *Input) { hardened(in); in.Cluster.FeatureGates = map[string]bool{"A": true} }, "A=true,AnonymousAuthConfigurableEndpoints=true"},
		"without the file": {"v1.31.14", func(*Input) {}, ""},
		"v1.32":            {"v1.32.13", hardened, ""},
	} {
		in := input(test.version, 1, 0)
		test.with(&in)
		r, err := newRenderer(in)
		if err != nil {
			t.Fatal(err)
		}
		args, _ := argsOf(child(r.cluster, "apiServer")["extraArgs"])
		if got, _ := valueOf(args, featureGates); got != test.want {
			t.Errorf("%s: gates %q, want %q", name, got, test.want)
		}
	}
}
