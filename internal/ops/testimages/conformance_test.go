package testimages

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// crictlImages is shortened output of "crictl images --output json".
const crictlImages = `{"images": [
  {"id": "sha256:1", "repoTags": ["registry.k8s.io/pause:3.10.2"], "repoDigests": [], "size": "756224", "pinned": true},
  {"id": "2", "repoTags": ["a:1", "b:1"], "repoDigests": ["a@sha256:3"], "size": "1", "pinned": false}
]}`

func TestHeldImages(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	env := clustertest.Env(t, p)
	if err := p.StopNode(t.Context(), "c-worker-1", 0); err != nil {
		t.Fatal(err)
	}
	answer, code := crictlImages, 0
	p.Handle = func(_ context.Context, n provider.Node, cmd provider.Command) int {
		if n.Name != "c-control-plane-1" || strings.Join(cmd.Args[len(cmd.Args)-3:], " ") != "images --output json" {
			t.Errorf("%s: %v", n.Name, cmd.Args)
		}
		_, err := io.WriteString(cmd.Stdout, answer)
		if err != nil {
			t.Error(err)
		}
		return code
	}
	held := func(cluster string) (map[string][]imagestream.Listed, error) {
		c, err := conformanceOf(t.Context(), env, cluster)
		return c.held, err
	}
	got, err := held("c")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string][]imagestream.Listed{"c-control-plane-1": {
		{ID: "sha256:1", Tags: []string{"registry.k8s.io/pause:3.10.2"}},
		// CRI-O omits the ID's algorithm, and Docker Engine the docker.io prefix.
		{ID: "sha256:2", Tags: []string{"docker.io/library/a:1", "docker.io/library/b:1"}},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	answer = "what?"
	if _, err := held("c"); err == nil || !strings.Contains(err.Error(), "listing images on node c-control-plane-1") {
		t.Errorf("err = %v", err)
	}
	code = 1
	if _, err := held("c"); err == nil {
		t.Error("a command that failed was taken for an answer")
	}
	if _, err := held("none"); err == nil {
		t.Error("there is no such cluster")
	}
}

func TestLackingImages(t *testing.T) {
	const a, c = "docker.io/x/a:1", "registry.k8s.io/c:1"
	wanted := []string{a, c}
	held := map[string][]imagestream.Listed{
		"all":  {{Tags: []string{a, "b:1"}}, {Tags: []string{c}}},
		"some": {{Tags: []string{c, "<none>"}}},
		"none": {},
	}
	want := map[string][]string{"some": {a}, "none": {a, c}}
	if diff := cmp.Diff(want, MissingImages(wanted, held)); diff != "" {
		t.Error(diff)
	}
}

func TestSmokeSuiteLoadsNoSampleAPIServer(t *testing.T) {
	all, err := nodeimage.ConformanceImages("")
	if err != nil {
		t.Fatal(err)
	}
	smoke, err := plan.Load().Find("smoke")
	if err != nil {
		t.Fatal(err)
	}

	loaded := withoutNames(all, smoke.UnusedImages)

	isSample := func(image nodeimage.ConformanceImage) bool { return strings.Contains(image.Ref, "sample-apiserver") }
	if len(loaded) != len(all)-1 || slices.ContainsFunc(loaded, isSample) {
		t.Errorf("got %v, want all of %v but the sample API server", loaded, all)
	}
}

func TestPlacedImages(t *testing.T) {
	const a, b = "r.test/a:1", "r.test/b:1"
	wanted := []nodeimage.ConformanceImage{{Ref: a, StandIn: "another a"}, {Ref: b}, {Ref: "r.test/c:1"}}
	held := map[string][]imagestream.Listed{
		"1": {{ID: "sha256:1", Tags: []string{a}}, {ID: "sha256:2", Tags: []string{b}}},
		"2": {{ID: "sha256:1", Tags: []string{"r.test/x:1", a}}, {ID: "sha256:3", Tags: []string{b}}},
	}
	want := []Placed{{Ref: a, ID: "sha256:1", StandIn: "another a"}, {Ref: b, ID: "sha256:2"}, {Ref: b, ID: "sha256:3"}}
	if diff := cmp.Diff(want, placedImages(wanted, held)); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyUpstreamsIDIsNotAStandIn(t *testing.T) {
	placed := []Placed{
		{Ref: "a", ID: "sha256:1", StandIn: "s"}, {Ref: "a", ID: "sha256:2", StandIn: "s"}, {Ref: "b", ID: "sha256:1", StandIn: "s"},
	}
	markUpstream(placed, []nodespec.ImageRecord{{Ref: "a", ID: "sha256:1", Upstream: "sha256:9"}, {Ref: "b"}})
	want := []Placed{
		{Ref: "a", ID: "sha256:1", Upstream: "sha256:9"}, {Ref: "a", ID: "sha256:2", StandIn: "s"}, {Ref: "b", ID: "sha256:1", StandIn: "s"},
	}
	if diff := cmp.Diff(want, placed); diff != "" {
		t.Error(diff)
	}
}

func TestAnImageThatWasPulledAgainIsLookedUpUpstream(t *testing.T) {
	preloaded := []nodespec.ImageRecord{
		{Ref: "agnhost", Upstream: "sha256:index", ID: "sha256:rewritten"},
		{Ref: "busybox", Upstream: "sha256:index", ID: "sha256:same"},
		{Ref: "compiled"},
	}
	placed := []Placed{
		{Ref: "agnhost", ID: "sha256:rewritten"},
		{Ref: "agnhost", ID: "sha256:original"},
		{Ref: "busybox", ID: "sha256:same"},
		{Ref: "compiled", ID: "sha256:any"},
		{Ref: "loaded", ID: "sha256:any"},
	}
	if diff := cmp.Diff([]string{"agnhost", "loaded"}, notPreloaded(placed, preloaded)); diff != "" {
		t.Error(diff)
	}
}
