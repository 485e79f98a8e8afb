package create

import (
	"errors"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

func TestSummaryNotesUnroutedAddresses(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	for _, unrouted := range []bool{true, false} {
		b := placed(clustertest.Env(t, p), wanted(t, "c", 1).Config)
		s, err := summarize(t.Context(), b, &site{access: provider.Access{Unrouted: unrouted}}, nil, "")
		const want = "LoadBalancer and node addresses are not reachable from the host; " +
			"forward a host port to a LoadBalancer Service with: kluster port add 8080:80 --cluster c"
		if err != nil || slices.Contains(s.Notes, want) != unrouted {
			t.Errorf("unrouted %v: got %+v, %v", unrouted, s, err)
		}
	}
}

func TestIPVSIsRejectedOnlyWhereKnownMissing(t *testing.T) {
	for _, sameMachine := range []bool{true, false} {
		p, opt := clustertest.Engine(t), wanted(t, "c", 1)
		p.HostInfo.Kernel, p.HostInfo.SharesFiles = "without-modules", sameMachine
		opt.Config.Networking.KubeProxyMode = "ipvs"
		err := Check(t.Context(), clustertest.Env(t, p), opt)
		if _, rejected := errors.AsType[*cluster.InputError](err); rejected != sameMachine || !rejected && err != nil {
			t.Errorf("same machine %t: %v", sameMachine, err)
		}
	}
}
