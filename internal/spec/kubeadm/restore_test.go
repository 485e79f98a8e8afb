package kubeadm

import (
	"fmt"
	"regexp"
	"testing"
)

func TestRestored(t *testing.T) {
	in := input("v1.36.3", 3, 0)
	in.Restored = true
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	for node, order := range map[string]string{
		"demo-control-plane-1": `--initial-cluster-token \S+\] \[kubeadm init phase etcd .* --skip-phases=addon,.* phase upload-config all`,
		"demo-control-plane-3": `snapshot restore .* await tls ` + in.Addrs["demo-control-plane-2"][0].String() + `:2380.* phase etcd`,
	} {
		if got := fmt.Sprint(nodes[node].Commands); !regexp.MustCompile("(?s)" + order).MatchString(got) {
			t.Errorf("%s runs %s", node, got)
		}
	}
}
