package cli

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
)

func TestImageTableMarksCustomImages(t *testing.T) {
	for name, test := range map[string]struct {
		custom []string
		want   string
	}{
		"stock": {nil, "-"},
		"two":   {[]string{"runc", "docker.io/library/app:1"}, "runc,app:1"},
		"many":  {[]string{"kubelet", "kubeadm", "kubectl", "runc"}, "kubelet,kubeadm and 2 more"},
	} {
		t.Run(name, func(t *testing.T) {
			table := imageTable([]nodeimages.Info{{Custom: test.custom}, {Custom: []string{"runc"}}})
			last := len(table.Head) - 1
			if got := table.Rows[0][last]; table.Head[last] != "CUSTOM" || got != test.want {
				t.Errorf("got %q under %s, want %q under CUSTOM", got, table.Head[last], test.want)
			}
		})
	}
}
