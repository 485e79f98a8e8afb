package logdump

import (
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestALostQuorumIsNamed(t *testing.T) {
	for role, want := range map[nodespec.Role]bool{nodespec.RoleControlPlane: true, nodespec.RoleWorker: false} {
		l := newLab(t, output{})
		l.stop(t, "b")
		summary, _ := l.export(t, func(o *Options) { o.Machines[1].Role = string(role) })

		got := strings.Join(texts(summary), "\n")
		if strings.Contains(got, "etcd has lost its quorum; run: kluster node start b") != want {
			t.Errorf("with a stopped %s, got the causes:\n%s\nwant a lost quorum: %t", role, got, want)
		}
	}
}
