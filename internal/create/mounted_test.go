package create

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/pki"
)

// keysOfUser returns a directory with the keys of another cluster.
func keysOfUser(t *testing.T) string {
	t.Helper()
	ca, err := pki.New(time.Now(), nil, pki.ECDSA)
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.ControlPlaneFiles()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, f := range files {
		file := filepath.Join(dir, f.Path[len(pki.Dir):])
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, f.Data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func controlPlaneWith(mounts ...clusterconfig.Mount) clusterconfig.Node {
	return clusterconfig.Node{Name: "c-control-plane-1", Role: nodespec.RoleControlPlane, Mounts: mounts}
}

// TestKeysOfTheUser: a cluster goes by the keys that are mounted, and the nodes that have
// them get none.
func TestKeysOfTheUser(t *testing.T) {
	dir := keysOfUser(t)
	for name, mounts := range map[string][]clusterconfig.Mount{
		"the directory": {{HostPath: dir, ContainerPath: pki.Dir}},
		"single files": {
			{HostPath: dir + "/ca.crt", ContainerPath: pki.Dir + "/ca.crt"},
			{HostPath: dir + "/ca.key", ContainerPath: pki.Dir + "/ca.key"},
			{HostPath: dir + "/sa.key", ContainerPath: pki.Dir + "/sa.key"},
			{HostPath: dir + "/sa.pub", ContainerPath: pki.Dir + "/sa.pub"},
		},
	} {
		with, without := controlPlaneWith(mounts...), controlPlaneWith()
		c := creating(nil, &clusterconfig.Cluster{Nodes: []clusterconfig.Node{with, without}})
		if err := c.createCAs(t.Context()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all, err := c.CA.ControlPlaneFiles()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range all {
			if host := dir + f.Path[len(pki.Dir):]; (name == "the directory" || host == dir+"/ca.key" || host == dir+"/sa.key") && !bytes.Equal(f.Data, read(t, host)) {
				t.Errorf("%s: other nodes get another %s", name, f.Path)
			}
		}
		kept, err := c.withoutMounted(with, all)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, f := range kept {
			if _, host := mountOf(with, f.Path); host != "" {
				t.Errorf("%s: %s is written to", name, host)
			}
		}
		if kept, err = c.withoutMounted(without, all); err != nil || len(kept) != len(all) {
			t.Errorf("%s: %d of %d files, %v", name, len(kept), len(all), err)
		}
	}
}

// TestKeysThatCannotBeUsed end the create before anything is made.
func TestKeysThatCannotBeUsed(t *testing.T) {
	a, b := keysOfUser(t), keysOfUser(t)
	text := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(text, []byte("key"), 0o600); err != nil {
		t.Fatal(err)
	}
	at := func(host, name string) clusterconfig.Mount {
		return clusterconfig.Mount{HostPath: host, ContainerPath: filepath.Join(pki.Dir, name)}
	}
	for name, nodes := range map[string][]clusterconfig.Node{
		"no key":            {controlPlaneWith(at(a+"/ca.crt", "ca.crt"))},
		"another's key":     {controlPlaneWith(at(a+"/ca.crt", "ca.crt"), at(b+"/ca.key", "ca.key"))},
		"no PEM":            {controlPlaneWith(at(text, "sa.key"))},
		"the public half":   {controlPlaneWith(at(a+"/sa.pub", "sa.pub"))},
		"nodes that differ": {controlPlaneWith(at(a, "")), controlPlaneWith(at(b, ""))},
	} {
		c := creating(nil, &clusterconfig.Cluster{Nodes: nodes})
		if err := c.createCAs(t.Context()); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestForeignKeys: keys as openssl makes them sign too.
func TestForeignKeys(t *testing.T) {
	made, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(made)
	if err != nil {
		t.Fatal(err)
	}
	key := filepath.Join(t.TempDir(), "sa.key")
	if err := os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	c := creating(nil, &clusterconfig.Cluster{Nodes: []clusterconfig.Node{controlPlaneWith(clusterconfig.Mount{HostPath: key, ContainerPath: pki.Dir + "/sa.key"})}})
	if err := c.createCAs(t.Context()); err != nil {
		t.Fatal(err)
	}
	files, err := c.CA.ControlPlaneFiles()
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(files, func(f nodespec.File) bool { return f.Path == pki.Dir+"/sa.pub" })
	if _, err := keyutil.ParsePublicKeysPEM(files[i].Data); err != nil {
		t.Errorf("the public half: %v", err)
	}
}

// TestFilesInTheWay: what a node needs is never written over a file of the user's.
func TestFilesInTheWay(t *testing.T) {
	dir := t.TempDir()
	c, own := creating(nil, nil), []nodespec.File{{Path: "/etc/kluster/node.json"}}
	if err := os.WriteFile(filepath.Join(dir, "node.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]clusterconfig.Mount{
		"a file":      {HostPath: filepath.Join(dir, "node.json"), ContainerPath: "/etc/kluster/node.json"},
		"a directory": {HostPath: dir, ContainerPath: "/etc/kluster"},
		"read-only":   {HostPath: t.TempDir(), ContainerPath: "/etc/kluster", ReadOnly: true},
	} {
		if _, err := c.withoutMounted(controlPlaneWith(m), own); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	kept, err := c.withoutMounted(controlPlaneWith(clusterconfig.Mount{HostPath: t.TempDir(), ContainerPath: "/etc/kluster"}), own)
	if err != nil || len(kept) != 1 {
		t.Errorf("an empty directory: %v, %v", kept, err)
	}
	c.access.Machine = "ide"
	if _, err := c.withoutMounted(controlPlaneWith(clusterconfig.Mount{HostPath: t.TempDir(), ContainerPath: "/etc/kluster"}), own); err == nil {
		t.Error("a directory that cannot be seen: no error")
	}
}

func TestMountedConfigurationReplacesOurs(t *testing.T) {
	const file = "/var/lib/kubelet/config.yaml"
	n := controlPlaneWith(clusterconfig.Mount{HostPath: filepath.Join(t.TempDir(), "mine.yaml"), ContainerPath: file, ReadOnly: true})
	kept, err := creating(nil, nil).withoutMounted(n, []nodespec.File{{Path: file}, {Path: nodespec.NodeFile}})
	if err != nil || len(kept) != 1 || kept[0].Path != nodespec.NodeFile {
		t.Errorf("kept %v, %v", kept, err)
	}
}
