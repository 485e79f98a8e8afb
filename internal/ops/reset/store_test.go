package reset

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/provider"
)

func TestDecodeRejectsDamagedAndNewerFiles(t *testing.T) {
	for file, want := range map[string]string{
		"{":                                     "damaged",
		`{"version":1,"name":"a"}` + "\nnot db": `checkpoint "a": the etcd database is damaged`,
		`{"version":2,"name":"a"}` + "\n":       "unknown format version 2",
	} {
		if _, err := decode([]byte(file), t.TempDir()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("decode(%q) = %v, want %q", file, err, want)
		}
	}
}

// Later releases must keep reading this file.
func TestDecodeVersion1(t *testing.T) {
	db, err := os.ReadFile("../../store/etcddb/testdata/etcd.db")
	if err != nil {
		t.Fatal(err)
	}
	const head = `{"version":1,"name":"a","id":"X","created":"2026-12-27T09:00:00Z","kubernetesVersion":"v1.37.3","objects":2,` +
		`"nodes":[{"name":"n","addrs":["172.28.0.2"],"runtime":"containerd","volumes":["/var/local-path-provisioner/v"]}],"mounts":["/src"]}`
	s, err := decode(append([]byte(head+"\n"), db...), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(string(encode.JSON(s.Info))); got != head || len(s.db.Entries) != 2 {
		t.Errorf("got %d entries and %s", len(s.db.Entries), got)
	}
}

func TestListIncludesDamagedCheckpoints(t *testing.T) {
	got := parseList([]byte("good {\"version\":1}\ncut {\"vers\nempty \n"))
	if diff := cmp.Diff([]Info{{Name: "good", Version: 1}, {Name: "cut", Damaged: true}, {Name: "empty", Damaged: true}}, got); diff != "" {
		t.Error(diff)
	}
}

func TestEncryptedPodsAreRefused(t *testing.T) {
	for key, refused := range map[string]bool{"pods/ns/a": true, "minions/a": true, "secrets/ns/a": false} {
		err := checkReadable(&source{db: &etcddb.DB{Entries: []*etcddb.Entry{{Key: root + key, Value: []byte("k8s:enc:aescbc:v1:")}}}})
		if (err != nil) != refused {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestCheckName(t *testing.T) {
	for _, name := range []string{"../a", "a b", "-a", "*"} {
		if code := failure.Code(CheckName(name)); code != failure.CodeUsage {
			t.Errorf("CheckName(%q) has exit status %d", name, code)
		}
	}
}

func TestFits(t *testing.T) {
	now := &target{Cluster: &cluster.Cluster{Name: "c"}, kubernetes: "v1.37.0", nodes: []apiservers.Member{{Node: cluster.Node{Node: provider.Node{Name: "a"}}}}}
	for want, info := range map[string]Info{
		"":                          {Kubernetes: "v1.37.0", Nodes: []Node{{Name: "a"}}},
		"it has Kubernetes v1.36.0": {Kubernetes: "v1.36.0", Nodes: []Node{{Name: "a"}}},
		"it has the nodes a [], b":  {Kubernetes: "v1.37.0", Nodes: []Node{{Name: "a"}, {Name: "b"}}},
		"node a was replaced":       {Kubernetes: "v1.37.0", Nodes: []Node{{Name: "a", Machine: "removed"}}},
	} {
		err := now.fits(&source{Info: info})
		if want == "" && err != nil || want != "" && (failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestNoEntriesAreNotAState(t *testing.T) {
	if live := liveState([]agentapi.KeyValue{}); live != nil {
		t.Errorf("got %v, want nil", live)
	}
}
