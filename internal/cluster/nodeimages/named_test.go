package nodeimages

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// puller is a finder whose container engine pulls from a registry on loopback.
type puller struct {
	*finder
	host   string
	pulled []string
	blobs  atomic.Int32 // the number of downloaded blobs
	output strings.Builder
}

func newPuller(t *testing.T) *puller {
	t.Helper()
	p := &puller{finder: newFinder(t)}
	p.Reporter = status.New(status.Options{Out: &p.output})
	handler := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			p.blobs.Add(1)
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.host = server.Listener.Addr().String()
	engine := providertest.New()
	engine.Pull = func(_ context.Context, ref string) error {
		p.pulled = append(p.pulled, ref)
		if !strings.HasPrefix(ref, p.host) {
			return provider.ErrNotFound
		}
		img, err := remote.Image(p.parse(ref))
		if err != nil {
			return provider.ErrNotFound
		}
		p.hold(ref, img)
		return nil
	}
	p.Provider = otherArch{engine}
	return p
}

func (p *puller) parse(ref string) name.Reference {
	p.t.Helper()
	parsed, err := name.ParseReference(ref)
	if err != nil {
		p.t.Fatal(err)
	}
	return parsed
}

// publish pushes an image to the registry, and returns its reference.
func (p *puller) publish(path string, img v1.Image) string {
	p.t.Helper()
	ref := p.host + "/" + path
	if err := remote.Write(p.parse(ref), img); err != nil {
		p.t.Fatal(err)
	}
	return ref
}

// imageOf returns a small image. It is a node image if it has a manifest.
func imageOf(t *testing.T, arch string, manifest *nodespec.Manifest) v1.Image {
	t.Helper()
	img, err := random.Image(16, 2)
	if err != nil {
		t.Fatal(err)
	}
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	config.OS, config.Architecture = "linux", arch
	if manifest != nil {
		config.Config.Labels = labelsOf(*manifest)
	}
	if img, err = mutate.ConfigFile(img, config); err != nil {
		t.Fatal(err)
	}
	return img
}

func labelsOf(m nodespec.Manifest) map[string]string {
	return map[string]string{nodespec.LabelManifest: string(encode.JSON(m)), nodespec.LabelProtocol: strconv.Itoa(nodespec.Protocol)}
}

func TestOffer(t *testing.T) {
	for name, test := range map[string]struct {
		ref, offline, says string
		pulls              bool
		code               int
	}{
		"present":             {ref: "local/node:1"},
		"missing":             {ref: "HOST/team/node:1", pulls: true},
		"named like kind's":   {ref: "HOST/team/kindest/node:v1.36.1", pulls: true},
		"unknown":             {ref: "HOST/team/node:2", pulls: true, code: 1, says: "not found"},
		"offline":             {ref: "HOST/team/node:1", offline: "1", code: 1, says: "offline mode is on"},
		"offline and present": {ref: "local/node:1", offline: "1"},
		"a generated name":    {ref: nodespec.ImageRepository + ":v1.36.1-0123456789ab"},
		"an ID":               {ref: "sha256:" + strings.Repeat("a", 64)},
		"kind's":              {ref: "kindest/node:v1.36.1", code: 1, says: "is kind's node image"},
		"kind's in a mirror":  {ref: "HOST/kindest/node:v1.36.1", code: 1, says: "is kind's node image"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPuller(t)
			p.env[download.OfflineVariable] = test.offline
			own := imageOf(t, engineArch, &nodespec.Manifest{})
			p.hold("local/node:1", own)
			p.publish("team/node:1", own)
			p.publish("team/kindest/node:v1.36.1", own)
			p.publish("kindest/node:v1.36.1", imageOf(t, engineArch, nil))
			ref := strings.Replace(test.ref, "HOST", p.host, 1)
			err := Offer(t.Context(), p.Env, ref, p.Reporter)
			if failure.Code(err) != test.code || err != nil && !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v, want status %d and %q", err, test.code, test.says)
			}
			if got := slices.Contains(p.pulled, ref); got != test.pulls {
				t.Errorf("pulled: got %t, want %t", got, test.pulls)
			}
			if want := "Pulling " + ref; test.pulls && !strings.Contains(p.output.String(), want) {
				t.Errorf("got the output %q, want %q", p.output.String(), want)
			}
		})
	}
}

func TestOfferTakesAGeneratedNameFromThePublishedImages(t *testing.T) {
	closed := httptest.NewServer(nil) // so that the engine pulls it
	closed.Close()
	f := newFinder(t)
	f.Repository = closed.Listener.Addr().String() + "/published"
	engine := providertest.New()
	var pulled string
	engine.Pull = func(ctx context.Context, ref string) error {
		pulled = ref
		return engine.LoadImage(ctx, ref, imageOf(t, engineArch, &nodespec.Manifest{}), nil)
	}
	f.Provider = otherArch{engine}
	const tag = ":v1.36.1-0123456789ab"
	if err := Offer(t.Context(), f.Env, nodespec.ImageRepository+tag, status.Discard); err != nil {
		t.Fatal(err)
	}
	if exists, err := imageExists(t.Context(), f.Env, nodespec.ImageRepository+tag); !exists || pulled != f.Repository+tag {
		t.Errorf("pulled %q (loaded: %t, %v), want %s under the generated name", pulled, exists, err, f.Repository+tag)
	}
}

func TestIsNodeImageDownloadsNoLayer(t *testing.T) {
	for name, test := range map[string]struct {
		ref, offline  string
		want, unknown bool
		blobs         int32
	}{
		"local, the user's":   {ref: "kindest/node:mine", want: true},
		"local, kind's":       {ref: "HOST/kindest/node:local"},
		"Docker Hub":          {ref: "docker.io/kindest/node:v1.36.1", offline: "1"},
		"remote, the user's":  {ref: "HOST/kindest/node:mine", want: true, blobs: 1},
		"remote, kind's":      {ref: "HOST/kindest/node:v1.36.1", blobs: 1},
		"remote, but missing": {ref: "HOST/kindest/node:none", unknown: true},
		"remote, but offline": {ref: "HOST/kindest/node:mine", offline: "1", unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPuller(t)
			p.env[download.OfflineVariable] = test.offline
			own, kinds := imageOf(t, engineArch, &nodespec.Manifest{}), imageOf(t, engineArch, nil)
			p.hold("kindest/node:mine", own)
			p.hold(p.host+"/kindest/node:local", kinds)
			p.publish("kindest/node:mine", own)
			p.publish("kindest/node:v1.36.1", kinds)
			got, err := IsNodeImage(t.Context(), p.Env, strings.Replace(test.ref, "HOST", p.host, 1))
			if got != test.want || (err != nil) != test.unknown {
				t.Errorf("got %t and %v, want %t and an error: %t", got, err, test.want, test.unknown)
			}
			if got := p.blobs.Load(); got != test.blobs {
				t.Errorf("downloaded %d blobs, want %d", got, test.blobs)
			}
		})
	}
}

func TestHasOwnImage(t *testing.T) {
	for name, test := range map[string]struct {
		image    string
		manifest nodespec.Manifest
		want     bool
	}{
		"stock":     {image: nodespec.ImageRepository + ":other"},
		"named":     {image: "team/node:1", want: true},
		"preloaded": {image: nodespec.ImageRepository + ":other", manifest: nodespec.Manifest{UserImages: []nodespec.ImageRecord{{}}}, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := HasOwnImage(cluster.Node{Node: provider.Node{Image: test.image, Labels: labelsOf(test.manifest)}}); got != test.want {
				t.Errorf("got %t, want %t", got, test.want)
			}
		})
	}
}
