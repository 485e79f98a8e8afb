package clusterconfig

import (
	"strings"
	"testing"
)

const kindMount = `kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- role: control-plane
  extraMounts:
  - {hostPath: HOST, containerPath: NODE}
`

func mounting(host, node string) (*Cluster, error) {
	return Parse("f", []byte(strings.NewReplacer("HOST", host, "NODE", node).Replace(kindMount)), Flags{}, testOptions())
}

func TestMountsExpandHome(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	c, err := mounting("~/.docker/config.json", "/var/lib/kubelet/config.json")
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Nodes[0].Mounts[0].HostPath; got != "/home/me/.docker/config.json" {
		t.Errorf("%s is mounted", got)
	}
}

func TestMountsOverSystemDirectories(t *testing.T) {
	for _, path := range []string{"/lib", "/usr/", "/etc"} {
		_, err := mounting("/x", path)
		if err == nil || !strings.Contains(err.Error(), "cannot mount over the node's system directory") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestMissingHostPathOfAKindFileIsNamedOnce(t *testing.T) {
	const mounts = "extraMounts: [{hostPath: /missing, containerPath: /a}, {hostPath: /present, containerPath: /b}]"
	const file = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\nnodes: [{" + mounts + "}, {role: worker, " + mounts + "}]"
	o := testOptions()
	o.PathExists = func(path string) bool { return path == "/present" }

	c, err := Parse("f", []byte(file), Flags{}, o)
	if err != nil {
		t.Fatal(err)
	}

	if len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "/missing does not exist") {
		t.Errorf("got the notes %q, want one about /missing", c.Notes)
	}
}
