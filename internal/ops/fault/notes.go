package fault

import (
	"context"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// noteStart notes a fault in the nodes' history, so that the exits that it causes are not taken for crashes.
func noteStart(ctx context.Context, h *injection, lasts time.Duration) {
	note := history.Disruption{Text: h.String(), Fault: h.ID, After: lasts, Reach: reachOf(h.Active, h.targets)}
	nodehistory.Note(ctx, h.env.Provider, h.Cluster, note)
}

func noteEnd(ctx context.Context, env *cluster.Env, a faultspec.Active) {
	nodehistory.Note(ctx, env.Provider, a.Cluster, history.Disruption{Text: a.String(), Fault: a.ID})
}

// servesAPI lists the processes without which pods lose the API server.
var servesAPI = []string{"etcd", "apiserver", "keepalived"}

// reachOf returns the containers that a fault can end. One that can take the API server away reaches
// all nodes, because controllers exit when they lose their lease.
func reachOf(a faultspec.Active, targets []cluster.Node) *history.Reach {
	reach := &history.Reach{Nodes: a.Nodes, Memory: a.Kind == faultspec.Memory}
	process, killsProcess := faultspec.GetProcess(a.Params[faultspec.ParamProcess])
	switch {
	case a.Params[faultspec.ParamPods] != "":
		reach.Nodes = nil
		reach.Pods = xslices.Distinct([]string{a.Params[faultspec.ParamPods], a.Params[faultspec.ParamFromPods]})
	case killsProcess && !slices.Contains(servesAPI, process.Name):
		if process.Pod != "" {
			reach.Pods = []string{"kube-system/component=" + process.Pod}
		}
	case slices.ContainsFunc(targets, cluster.Node.IsControlPlane):
		reach.Nodes = nil
	}
	return reach
}
