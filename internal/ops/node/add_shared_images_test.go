package node

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// loadImage makes every node list an image.
func (g *growing) loadImage() {
	g.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if !slices.Equal(cmd.Args, cri.All()[0].InventoryCommand) {
			return g.handle(ctx, n, cmd)
		}
		fmt.Fprint(cmd.Stdout, "images\n"+`{"images": [{"id": "1", "repoTags": ["app:1"]}]}`)
		return 0
	}
}

func TestKubeletsWaitForSharedImages(t *testing.T) {
	for name, hasImages := range map[string]bool{"no images": false, "a loaded image": true} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			g := grow(t, 1)
			if hasImages {
				g.loadImage()
			}
			if _, err := g.add(t.Context(), AddOptions{}); err != nil {
				t.Fatal(err)
			}
			if got := slices.Contains(g.seen(), "c-worker-1: systemctl start kubelet"); got != hasImages {
				t.Errorf("got the commands %q, want a late start of the kubelet: %v", g.seen(), hasImages)
			}
			if g.file("c-worker-1", "/var/lib/kubelet/config.yaml") == "" {
				t.Error("the kubelet has no configuration")
			}
		})
	}
}
