package clusterimages

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

func TestSharedImages(t *testing.T) {
	nodes := []builds{
		{"app:1": {id: "debug"}, "only-here:1": {id: "a"}, "addon:1": {id: "b"}},
		{"app:1": {id: "loaded"}},
		{"app:1": {id: "loaded"}},
	}
	got := map[string]string{}
	for name, b := range sharedBy(nodes, []string{"addon:1", "nowhere:1"}) {
		got[name] = b.id
	}
	if want := map[string]string{"app:1": "loaded", "addon:1": "b"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMissingImages(t *testing.T) {
	wanted := builds{"app:1": {id: "new"}, "app@d": {id: "new"}}
	tests := []struct {
		name         string
		held         map[string]string
		takesDigests bool
		want         []string
	}{
		{name: "an empty runtime", takesDigests: true, want: []string{"app:1", "app@d"}},
		{name: "an old build", held: map[string]string{"app:1": "old"}, want: []string{"app:1"}},
		{name: "the same build", held: map[string]string{"app:1": "new"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			missing := missingImages(wanted, imagestream.Held{Names: tt.held}, cri.Runtime{AcceptsDigestNames: tt.takesDigests})
			got := xslices.FlatMap(missing, func(b Image) []string { return b.Names })
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestImagesThatCannotBeCopiedAreNamed(t *testing.T) {
	const tag = "example.test/app:1"
	byDigest := "example.test/db@" + digest.FromString("db").String()
	from, to := cri.All()[0], cri.All()[1]
	c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes)
	record := c.Fake.Handle // its nodes cannot read any image
	c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		switch {
		case slices.Equal(cmd.Args, from.InventoryCommand):
			fmt.Fprintf(cmd.Stdout, "images\n"+`{"images": [{"id": "1", "repoTags": [%q]}, {"id": "2", "repoDigests": [%q]}]}`, tag, byDigest)
		case slices.Equal(cmd.Args, to.InventoryCommand):
			fmt.Fprintf(cmd.Stdout, "images\n"+`{"images": [{"id": "0", "repoTags": [%q]}]}`, tag)
		default:
			return record(ctx, n, cmd)
		}
		return 0
	}
	machines, err := cluster.Machines(t.Context(), c.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	images, err := Survey(t.Context(), c.Env, c.Client, machines)
	if err != nil {
		t.Fatal(err)
	}
	if err := images.Keep(t.Context(), machines[0], from, to); err != nil {
		t.Fatal(err)
	}

	lost, err := images.Supply(t.Context(), machines[0], to, status.Discard)

	if want := []string{tag, byDigest}; err != nil || !slices.Equal(lost, want) {
		t.Errorf("got %q, %v; want %q", lost, err, want)
	}
	if want := "c-1: crictl rmi " + tag; !slices.Contains(c.Seen(), want) {
		t.Errorf("got the commands %q, want %q for the old build", c.Seen(), want)
	}
}

func TestOnlyAnUnusedOlderBuildIsSuperseded(t *testing.T) {
	newest := imagestream.Listed{Tags: []string{"a.test/app:dev"}, Digests: []string{"a.test/app@sha256:new"}}
	for name, c := range map[string]struct {
		image imagestream.Listed
		want  bool
	}{
		"tagged":           {image: newest},
		"lost its tag":     {image: imagestream.Listed{Digests: []string{"a.test/app@sha256:old"}}, want: true},
		"pinned by a pod":  {image: imagestream.Listed{Digests: []string{"a.test/app@sha256:pinned"}}},
		"pulled by digest": {image: imagestream.Listed{Digests: []string{"a.test/ap@sha256:old"}}},
	} {
		t.Run(name, func(t *testing.T) {
			got := isSuperseded(c.image, []imagestream.Listed{newest, c.image}, sets.New("sha256:pinned"))
			if got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
