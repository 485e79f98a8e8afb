package nodeimages

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestPreloadName(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("a", 64)
	for name, test := range map[string]struct{ ref, want string }{
		"short":          {"app:1", "docker.io/library/app:1"},
		"no tag":         {"registry.example:5000/app", "registry.example:5000/app:latest"},
		"tag and digest": {"team/app:1" + digest, "docker.io/team/app:1"},
		"only a digest":  {"registry.example:5000/app" + digest, ""},
		"an ID":          {digest[1:], ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := PreloadName(test.ref); got != test.want || (err != nil) != (test.want == "") {
				t.Errorf("got %q and %v, want %q", got, err, test.want)
			}
		})
	}
}

func TestPreloads(t *testing.T) {
	for name, test := range map[string]struct {
		ref, arch, says string
		pulls, isRemote bool
		code            int
	}{
		"local":                        {ref: "app:1"},
		"latest":                       {ref: "app:latest", says: "imagePullPolicy"},
		"missing":                      {ref: "HOST/app:1", pulls: true},
		"unknown":                      {ref: "HOST/app:2", pulls: true, code: failure.CodeUsage},
		"another architecture":         {ref: "HOST/app:other", arch: runtime.GOARCH, isRemote: true},
		"local, of wrong architecture": {ref: "app:1", arch: runtime.GOARCH, code: failure.CodeUsage},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPuller(t)
			delete(p.env, download.UpstreamVariable)
			app := imageOf(t, engineArch, nil)
			p.hold("app:1", app)
			p.hold("app:latest", app)
			p.publish("app:1", app)
			p.publish("app:other", imageOf(t, runtime.GOARCH, nil))
			ref := strings.Replace(test.ref, "HOST", p.host, 1)
			images, err := Preloads(t.Context(), p.Env, []string{ref, ref}, test.arch)
			if failure.Code(err) != test.code || (len(p.pulled) > 0) != test.pulls {
				t.Fatalf("got %v after pulling %q, want status %d and a pull: %t", err, p.pulled, test.code, test.pulls)
			}
			if err == nil && (len(images) != 1 || images[0].Digest == "" || (images[0].Remote == ref) != test.isRemote) {
				t.Errorf("got %+v, want one image with a digest, remote: %t", images, test.isRemote)
			}
			if !strings.Contains(p.output.String(), test.says) {
				t.Errorf("got the output %q, want %q", p.output.String(), test.says)
			}
		})
	}
}

func TestAnImageWithPreloadsIsListedAsCustomAndNeverChosen(t *testing.T) {
	for name, test := range map[string]struct {
		images []nodespec.ImageRecord
		custom []string
	}{
		"stock":     {},
		"preloaded": {[]nodespec.ImageRecord{{Ref: "docker.io/library/app:1"}}, []string{"docker.io/library/app:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFinder(t)
			_, _, manifest := f.image(Options{Source: nodeimage.SourceRelease})
			manifest.UserImages = test.images
			f.hold(nodespec.ImageRepository+":other", imageOf(t, engineArch, &manifest))
			if ref, err := Find(t.Context(), f.Env, Options{}, "engine", status.Discard); (err == nil) != (test.custom == nil) {
				t.Errorf("got %q and %v, want the image only if it is not custom", ref, err)
			}
			if listed, err := List(t.Context(), f.Env); len(listed) != 1 || !slices.Equal(listed[0].Custom, test.custom) {
				t.Errorf("got %+v and %v, want one image with %q", listed, err, test.custom)
			}
		})
	}
}
