package create

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// layered is a provider that sets LabelLayers on every image and records the spec of each new node.
type layered struct {
	*providertest.Provider

	label string
	mu    sync.Mutex
	specs []provider.NodeSpec
}

func (l *layered) Image(ctx context.Context, ref string) (provider.Image, error) {
	img, err := l.Provider.Image(ctx, ref)
	if err == nil {
		img.Labels[nodespec.LabelLayers] = l.label
	}
	return img, err
}

func (l *layered) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	l.mu.Lock()
	l.specs = append(l.specs, spec)
	l.mu.Unlock()
	return l.Provider.CreateNode(ctx, spec)
}

// Binaries are not mounted read-only, so that "docker cp" can replace them.
func TestNodesMountTheStoresOfTheImage(t *testing.T) {
	p := &layered{Provider: clustertest.Engine(t), label: `{"/opt/kluster/store/containerd": "sha256:1", "/opt/kluster/programs/kubelet": "sha256:2"}`}
	if _, err := Run(t.Context(), clustertest.Env(t, p), wanted(t, "c", 3)); err == nil {
		t.Fatal("a cluster came up without its binaries")
	}
	nodes := 0
	for _, spec := range p.specs {
		if !spec.System {
			continue // skip the load balancer
		}
		nodes++
		if diff := cmp.Diff(map[string]string{"/opt/kluster/store/containerd": "sha256:1"}, spec.LayerMounts); diff != "" {
			t.Errorf("node %s: %s", spec.Name, diff)
		}
	}
	if nodes != 3 {
		t.Errorf("%d nodes were asked for", nodes)
	}
}

func TestDamagedLayersLabel(t *testing.T) {
	p := &layered{Provider: clustertest.Engine(t), label: "{"}
	_, err := Run(t.Context(), clustertest.Env(t, p), wanted(t, "c", 1))
	if err == nil || !strings.Contains(err.Error(), nodespec.LabelLayers) {
		t.Errorf("err = %v", err)
	}
}
