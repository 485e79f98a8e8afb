package build

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestAStoreThatIsReadInPlaceHasNoImagesThatTestsMount(t *testing.T) {
	images := []clusterImage{{spec: nodeimage.ContainerImage{Ref: "plain"}}, {spec: nodeimage.ContainerImage{Ref: "mounted", Mounted: true}}}
	for _, name := range cri.Names() {
		runtime, err := cri.Get(name)
		if err != nil {
			t.Fatal(err)
		}
		want := []string{"plain", "mounted"}
		if runtime.Store.InPlace {
			want = want[:1]
		}
		var got []string
		for _, img := range stored(runtime, images) {
			got = append(got, img.spec.Ref)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the store holds %v, not %v", name, got, want)
		}
	}
	if images[1].spec.Ref != "mounted" {
		t.Errorf("the list of images itself was changed: %v", images)
	}
}

// TestRecordsListRuntimesWithoutImage checks that an image's record names the runtimes that lack
// the image, and that an image that no runtime has is not listed.
func TestRecordsListRuntimesWithoutImage(t *testing.T) {
	images := []clusterImage{
		{spec: nodeimage.ContainerImage{}, record: nodespec.ImageRecord{Ref: "plain"}}, {spec: nodeimage.ContainerImage{Mounted: true}, record: nodespec.ImageRecord{Ref: "mounted"}},
	}
	for _, test := range []struct {
		runtimes []string
		want     []nodespec.ImageRecord
	}{
		{[]string{"containerd"}, []nodespec.ImageRecord{{Ref: "plain"}, {Ref: "mounted"}}},
		{[]string{"containerd", "cri-o"}, []nodespec.ImageRecord{{Ref: "plain"}, {Ref: "mounted", Without: []string{"cri-o"}}}},
		{[]string{"cri-o"}, []nodespec.ImageRecord{{Ref: "plain"}}},
	} {
		got, err := records(test.runtimes, images)
		if diff := cmp.Diff(test.want, got); err != nil || diff != "" {
			t.Errorf("%v: %v %s", test.runtimes, err, diff)
		}
	}
}

func TestCRIOPreloadsNoTestImageWithTheBaseOfAMountedOne(t *testing.T) {
	image := func(spec nodeimage.ContainerImage, base string) clusterImage {
		layer := &fileLayer{}
		layer.meta.DiffID.Hex = base
		return clusterImage{spec: spec, layers: []*fileLayer{layer}}
	}
	images := []clusterImage{
		image(nodeimage.ContainerImage{Ref: "kube-proxy", Pinned: true}, "alpine"),
		image(nodeimage.ContainerImage{Ref: "nautilus"}, "alpine"),
		image(nodeimage.ContainerImage{Ref: "kitten", Mounted: true}, "alpine"),
		image(nodeimage.ContainerImage{Ref: "dns"}, "debian"),
	}
	crio, err := cri.Get("cri-o")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, img := range stored(crio, images) {
		got = append(got, img.spec.Ref)
	}
	if want := []string{"kube-proxy", "dns"}; !slices.Equal(got, want) {
		t.Errorf("got images %q, want %q", got, want)
	}
}
