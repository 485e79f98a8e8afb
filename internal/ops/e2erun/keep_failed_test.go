package e2erun

import (
	"context"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
)

type savingClusters struct {
	Clusters
	saved []string
}

func (c *savingClusters) SaveSnapshot(_ context.Context, opt snapshot.SaveOptions) (*snapshot.Info, error) {
	c.saved = append(c.saved, opt.Cluster)
	return &snapshot.Info{}, nil
}

func TestTheFirstUnknownFailureIsKept(t *testing.T) {
	clusters := &savingClusters{}
	k := &keeper{runner: &Runner{Clusters: clusters}, cleanups: &cleanups{}, opt: Options{
		KeepFailed: true, Expectations: expect.Table{{Runtime: "containerd", Kubernetes: "v1.37", Failures: []expect.Failure{{Spec: "known"}}}},
	}}
	k.targets = []*target{{facts: report.Cluster{Kubernetes: "v1.37.3", Nodes: []report.Node{{Runtime: "containerd://2"}}}}}
	result := &report.Report{}
	for _, name := range []string{"known", "first", "second"} {
		result.Specs = append(result.Specs, report.Spec{Name: name, State: report.Failed, Attempts: []report.Attempt{{Cluster: name}}})
	}
	k.stopHooks(t.Context(), result)
	if !slices.Equal(clusters.saved, []string{"first"}) {
		t.Errorf("saved %q", clusters.saved)
	}
}
