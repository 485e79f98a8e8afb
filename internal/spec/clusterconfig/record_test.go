package clusterconfig

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

func TestRecordWithFlags(t *testing.T) {
	saved, err := FromFlags(Flags{Name: "a", ControlPlanes: number(3), Workers: number(1), Ports: []string{"8080:80"}}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	record := saved.Record()
	for _, c := range []struct {
		flags Flags
		want  string // the port, and a letter for each node: T is a tainted control plane
	}{
		{Flags{Name: "b"}, "0 TTTw"},
		{Flags{}, "8080 TTTw"},
		{Flags{ControlPlanes: number(1)}, "8080 Tw"},
		{Flags{ControlPlanes: number(5), Workers: number(2)}, "8080 TTTTTww"},
		{Flags{Workers: number(0)}, "8080 ccc"},
		{Flags{Nodes: number(2), Runtime: "cri-o"}, "8080 cw"},
	} {
		cfg, err := record.Resolve(c.flags, testOptions())
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(cfg.Networking.LoadBalancerPorts[0].HostPort, " ")
		for _, n := range cfg.Nodes {
			got += cmp.Or(strings.Repeat("T", len(n.Taints)), string(n.Role[:1]))
		}
		if err := record.Fits(cfg); got != c.want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, c.want)
		}
	}
	other, err := record.Resolve(Flags{Set: []string{"networking.podSubnet=10.1.0.0/16"}}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	if err := record.Fits(other); err == nil || !strings.Contains(err.Error(), "is 10.244.0.0/16 in the snapshot") {
		t.Errorf("another subnet: %v", err)
	}
}

func TestTwoControlPlanesGetAWarning(t *testing.T) {
	cfg, err := FromFlags(Flags{ControlPlanes: number(2)}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Nodes) != 2 || !strings.Contains(strings.Join(cfg.Notes, "\n"), "two control plane nodes tolerate no failure") {
		t.Errorf("got %d nodes and the notes %q, want 2 nodes and a warning", len(cfg.Nodes), cfg.Notes)
	}
}

func TestASnapshotOfTwoControlPlanesRestoresTwo(t *testing.T) {
	saved, err := FromFlags(Flags{ControlPlanes: number(2)}, testOptions())
	if err != nil {
		t.Fatal(err)
	}

	cfg, err := saved.Record().Resolve(Flags{}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Nodes) != 2 {
		t.Errorf("got %d nodes, want 2", len(cfg.Nodes))
	}
}
