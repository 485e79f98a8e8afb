package create

import (
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestRefusesWhatTheEngineCannotProvide(t *testing.T) {
	for want, change := range map[string]func(*provider.Host, *clusterconfig.Node){
		"does not run on the container engine's host": func(h *provider.Host, n *clusterconfig.Node) {
			h.SharesFiles, n.Devices = false, []string{"/dev/zero"}
		},
		"too old to support host devices": func(h *provider.Host, n *clusterconfig.Node) {
			h.SharesFiles, n.Devices = true, []string{"/dev/zero"}
		},
		"cannot publish host port 80": func(h *provider.Host, n *clusterconfig.Node) {
			h.LowestPort, n.Ports = 1024, []clusterconfig.PortMapping{{HostPort: 1024}, {}, {HostPort: 80}}
		},
	} {
		p, opt := clustertest.Engine(t), wanted(t, "a", 1)
		change(&p.HostInfo, &opt.Config.Nodes[0])
		if _, err := Run(t.Context(), clustertest.Env(t, p), opt); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if left, err := p.Leftovers(t.Context(), provider.Selector{nodespec.LabelCluster: "a"}); err != nil || len(left) > 0 {
			t.Errorf("%s: left %q, %v", want, left, err)
		}
	}
}
