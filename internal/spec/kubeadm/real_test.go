package kubeadm

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// firstValidator is the oldest kubeadm version that can validate a configuration.
const firstValidator = "v1.26"

// TestRealKubeadm checks the rendered files with a real kubeadm binary. It needs root, because
// kubeadm's dry run writes to /etc/kubernetes. A spec in test/cluster runs this test inside a
// node.
func TestRealKubeadm(t *testing.T) {
	bin := os.Getenv("KLUSTER_TEST_KUBEADM")
	if bin == "" {
		t.Skip("KLUSTER_TEST_KUBEADM does not name a kubeadm to test with")
	}
	ca, err := pki.New(time.Now(), nil, pki.ECDSA)
	if err != nil {
		t.Fatal(err)
	}
	run := func(t *testing.T, args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), bin, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("kubeadm %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		if bytes.Contains(out, []byte("unknown field")) { // kubeadm only warns about this
			t.Errorf("kubeadm %s:\n%s", strings.Join(args, " "), out)
		}
		return string(out)
	}
	version := strings.TrimSpace(run(t, "version", "-o", "short"))
	for name, with := range map[string]func(*Input){"plain": nil, "dual-stack": dualStack, "everything": everything} {
		t.Run(name, func(t *testing.T) {
			in := input(version, 3, 1)
			in.CA = ca.CACertificate()
			if with != nil {
				with(&in)
			}
			nodes, err := Render(in)
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			for _, n := range in.Cluster.Nodes[:3] {
				for _, path := range []string{ConfigFile, EtcdConfigFile} {
					to := filepath.Join(dir, n.Name+filepath.Base(path))
					write(t, to, []byte(file(t, nodes[n.Name], path)))
					if semver.Compare(version, firstValidator) < 0 {
						continue
					}
					if out := run(t, "config", "validate", "--config", to); out != "ok\n" {
						t.Errorf("%s of %s: %s", path, n.Name, out)
					}
				}
			}
			conf := filepath.Join(dir, in.Cluster.Nodes[0].Name+filepath.Base(ConfigFile))
			checkCertificates(t, run, ca, nodes, conf)
			checkKubelet(t, run, version, nodes["demo-control-plane-2"], conf)
		})
	}
}

// checkCertificates has kubeadm create the remaining certificates. It checks that kubeadm signs
// them with kluster's CAs and leaves kubelet.conf unchanged.
func checkCertificates(t *testing.T, run func(*testing.T, ...string) string, ca *pki.CAs, nodes map[string]Node, conf string) {
	t.Helper()
	root := t.TempDir()
	files, err := ca.ControlPlaneFiles()
	if err != nil {
		t.Fatal(err)
	}
	kubelet, err := ca.KubeletFiles("demo-control-plane-1")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, kubelet...)
	files = append(files, nodes["demo-control-plane-1"].Files...)
	for _, f := range files {
		if f.Link == "" {
			write(t, filepath.Join(root, f.Path), f.Data)
		}
	}
	// kubeadm does not accept --cert-dir together with --config.
	text, err := os.ReadFile(conf)
	if err != nil {
		t.Fatal(err)
	}
	conf = filepath.Join(root, "kubeadm.yaml")
	at := "\ncertificatesDir: " + filepath.Join(root, pki.Dir) + "\nclusterName:"
	write(t, conf, []byte(strings.Replace(string(text), "\nclusterName:", at, 1)))
	out := run(t, "init", "phase", "certs", "all", "--config", conf)
	for _, want := range []string{
		"Using existing ca certificate authority", "Using existing etcd/ca certificate authority",
		"Using existing front-proxy-ca certificate authority", `Using the existing "sa" key`,
	} {
		if !strings.Contains(out, want) {
			t.Errorf("kubeadm did not say %q:\n%s", want, out)
		}
	}
	run(t, "certs", "renew", "apiserver", "--config", conf)
	run(t, "certs", "renew", "etcd-peer", "--config", conf)
	out = run(t, "init", "phase", "kubeconfig", "kubelet", "--config", conf,
		"--kubeconfig-dir", filepath.Dir(filepath.Join(root, nodespec.KubeletConf)))
	if !strings.Contains(out, "Using existing kubeconfig file") || strings.Contains(out, "unexpected API Server URL") {
		t.Errorf("kubeadm did not take kubelet.conf as it is:\n%s", out)
	}
}

// checkKubelet compares the rendered kubelet files with the files that kubeadm writes. The node
// must not have any node-specific settings.
func checkKubelet(t *testing.T, run func(*testing.T, ...string) string, version string, node Node, conf string) {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("KUBEADM_INIT_DRYRUN_DIR", dir)
	names := []string{"config.yaml", "instance-config.yaml"}
	if semver.Compare(version, firstValidator) < 0 {
		// Before v1.26, the kubelet-start phase has no --dry-run flag. Run all of "kubeadm init"
		// instead, and ignore its failure to reach a cluster.
		phases := "preflight,certs,kubeconfig,control-plane,etcd,wait-control-plane,upload-config,upload-certs,mark-control-plane,bootstrap-token,kubelet-finalize,addon"
		out, _ := exec.CommandContext(t.Context(), os.Getenv("KLUSTER_TEST_KUBEADM"), "init", "--dry-run", "--config", conf, "--skip-phases="+phases).CombinedOutput()
		t.Logf("%s", out)
		names = names[:1]
	} else {
		run(t, "init", "phase", "kubelet-start", "--dry-run", "--config", conf)
	}
	for _, name := range names {
		var got []byte
		err := filepath.Walk(dir, func(path string, _ os.FileInfo, err error) error {
			if filepath.Base(path) == name {
				got, err = os.ReadFile(path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		rendered := slices.ContainsFunc(node.Files, func(f nodespec.File) bool { return f.Path == kubeletDir+name })
		if name == "instance-config.yaml" && got == nil && !rendered {
			continue // neither kubeadm nor kluster writes this file before v1.34
		}
		if diff := cmp.Diff(string(got), file(t, node, kubeletDir+name)); diff != "" {
			t.Errorf("%s differs from kubeadm's (-kubeadm +kluster):\n%s", name, diff)
		}
	}
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}
