package cleanup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// pruneHost is a test host with a container engine and a cache.
type pruneHost struct {
	*cluster.Env
	engine *providertest.Provider
	cache  string
}

func newPruneHost(t *testing.T) *pruneHost {
	t.Helper()
	p := providertest.New()
	p.HostInfo.Arch = runtime.GOARCH
	env := clustertest.Env(t, p)
	return &pruneHost{Env: env, engine: p, cache: env.CacheDir}
}

// holdNodeImage adds a node image to the engine.
func (i *pruneHost) holdNodeImage(t *testing.T, ref string) {
	t.Helper()
	text, err := json.Marshal(nodespec.Manifest{Kubernetes: "v1.37.3", Runtimes: []string{"containerd"}})
	if err != nil {
		t.Fatal(err)
	}
	img, err := random.Image(100, 1)
	if err != nil {
		t.Fatal(err)
	}
	img, err = mutate.Config(img, v1.Config{Labels: map[string]string{
		nodespec.LabelManifest: string(text), nodespec.LabelProtocol: strconv.Itoa(nodespec.Protocol),
	}})
	if err != nil {
		t.Fatal(err)
	}
	if err := i.engine.LoadImage(t.Context(), ref, img, nil); err != nil {
		t.Fatal(err)
	}
}

// heldRefs returns the names of the images in the engine.
func (i *pruneHost) heldRefs(t *testing.T) []string {
	t.Helper()
	held, err := i.engine.Images(t.Context(), provider.Selector{})
	if err != nil {
		t.Fatal(err)
	}
	var refs []string
	for _, img := range held {
		refs = append(refs, img.Refs...)
	}
	slices.Sort(refs)
	return refs
}

// The test images are used by a cluster, by a registry and by nothing, respectively. The tests also
// add two images that are up to date for this kluster version.
const (
	usedImage   = nodespec.ImageRepository + ":v1.36.3-used"
	sharedImage = nodespec.ImageRepository + ":v1.36.3-shared"
	oldImage    = nodespec.ImageRepository + ":v1.36.3-old"
)

func pruneable(t *testing.T) (i *pruneHost, current []string) {
	t.Helper()
	i = newPruneHost(t)
	for _, conformance := range []bool{false, true} {
		r, err := nodeimage.Resolve(t.Context(), nodeimages.Options{Conformance: conformance}, nodeimage.Env{})
		if err != nil {
			t.Fatal(err)
		}
		current = append(current, r.Ref())
	}
	for _, ref := range append([]string{usedImage, sharedImage, oldImage, "mine:1"}, current...) {
		i.holdNodeImage(t, ref)
	}
	for label, ref := range map[string]string{nodespec.LabelCluster: usedImage, registryserver.Label: sharedImage} {
		if _, err := i.engine.CreateNode(t.Context(), provider.NodeSpec{Name: label, Image: ref, Labels: map[string]string{label: "c"}}); err != nil {
			t.Fatal(err)
		}
	}
	return i, current
}

func TestPruneKeepsWhatIsUsed(t *testing.T) {
	i, current := pruneable(t)
	all := i.heldRefs(t)
	for _, step := range []struct {
		opt  PruneOptions
		left []string
	}{
		{PruneOptions{Unused: time.Hour, DryRun: true}, all},
		{PruneOptions{Unused: time.Hour}, append([]string{"mine:1", sharedImage, usedImage}, current...)},
		{PruneOptions{DryRun: true}, append([]string{"mine:1", sharedImage, usedImage}, current...)},
		{PruneOptions{}, []string{"mine:1", sharedImage, usedImage}},
	} {
		if _, err := Prune(t.Context(), i.Env, step.opt); err != nil {
			t.Fatal(err)
		}
		slices.Sort(step.left)
		if diff := cmp.Diff(step.left, i.heldRefs(t)); diff != "" {
			t.Errorf("%+v: %s", step.opt, diff)
		}
	}
}

// TestPruneKeepsBundleContents checks that an image from a bundle of any kluster version is kept,
// because it may not be available again.
func TestPruneKeepsBundleContents(t *testing.T) {
	i, _ := pruneable(t)
	if err := build.NoteImage(i.cache, oldImage); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		unused time.Duration
		left   bool
	}{{time.Hour, true}, {0, false}} {
		if _, err := Prune(t.Context(), i.Env, PruneOptions{Unused: step.unused}); err != nil {
			t.Fatal(err)
		}
		if got := slices.Contains(i.heldRefs(t), oldImage); got != step.left {
			t.Errorf("unused for %s: it is there: %v", step.unused, got)
		}
	}
	if noted, err := build.Brought(i.cache, oldImage); noted || err != nil {
		t.Errorf("it is still noted: %v", err)
	}
}

func TestPruneReportsItems(t *testing.T) {
	i, _ := pruneable(t)
	_, dead := clustertest.Creators(t)
	labels := map[string]string{clusterlock.BuildLabel: "b", nodespec.LabelCreator: dead.String()}
	i.holdNodeImage(t, "kluster/sandbox:b")
	if _, err := i.engine.CreateNode(t.Context(), provider.NodeSpec{Name: "kluster-build-b", Image: "kluster/sandbox:b", Labels: labels}); err != nil {
		t.Fatal(err)
	}
	logDir := filepath.Join(i.cache, "logs")
	for _, name := range []string{"c-20200101T000000", "c-" + time.Now().UTC().Format(logs.LogDirTimeLayout)} {
		if err := errors.Join(os.MkdirAll(filepath.Join(logDir, name), 0o755), os.WriteFile(filepath.Join(logDir, name, "x"), []byte("12345"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{"logs of a failed create c-20200101T000000", "node image " + oldImage, "left of a build kluster-build-b"}
	for _, dry := range []bool{true, false} {
		got, err := Prune(t.Context(), i.Env, PruneOptions{Unused: time.Hour, DryRun: dry})
		if err != nil {
			t.Fatal(err)
		}
		var pruned []string
		for _, item := range got.Items {
			pruned = append(pruned, item.Kind+" "+item.Name)
		}
		if diff := cmp.Diff(want, pruned); diff != "" || got.CacheBytes != 5 || got.DryRun != dry {
			t.Errorf("dry run %v: %+v %s", dry, got, diff)
		}
	}
	if slices.Contains(i.heldRefs(t), "kluster/sandbox:b") {
		t.Error("the image of the build is left")
	}
	if left, err := os.ReadDir(logDir); len(left) != 1 || err != nil {
		t.Errorf("logs: %v %v", left, err)
	}
	got, err := Prune(t.Context(), i.Env, PruneOptions{Unused: time.Hour})
	if err != nil || len(got.Items) != 0 {
		t.Errorf("again: %+v %v", got, err)
	}
}

func TestPruneLeavesACreateAlone(t *testing.T) {
	i, _ := pruneable(t)
	release, err := cache.UseCache(t.Context(), i.cache)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	before := i.heldRefs(t)
	if _, err := Prune(t.Context(), i.Env, PruneOptions{}); failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "the cache is in use") {
		t.Errorf("err = %v", err)
	}
	if diff := cmp.Diff(before, i.heldRefs(t)); diff != "" {
		t.Error(diff)
	}
}
