package download

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/testutil/testbed"
)

const imageRef = "registry.example/tools/pause:1"

var layer = v1.Descriptor{Digest: must(v1.NewHash(sum.String())), Size: int64(len(content))}

func image(arch string) v1.Image {
	base := must(mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: arch}))
	return must(mutate.AppendLayers(base, static.NewLayer(content, types.DockerLayer)))
}

// pull downloads a whole image.
func pull(t *testing.T, c *Client, ref string) error {
	t.Helper()
	got, err := c.Image(t.Context(), ref, "", "amd64")
	if err != nil {
		return err
	}
	path := filepath.Join(t.TempDir(), "layer")
	wantFile(t, c.Blob(t.Context(), ref, got.Layers[0], path, nil), path, content)
	return nil
}

func TestImageSelection(t *testing.T) {
	bed := testbed.Start(t)
	pin := must(bed.AddImage(imageRef, image("amd64"), image("arm64")))
	moved := must(bed.AddSingleImage(imageRef, image("amd64")))
	for name, tc := range map[string]struct {
		ref, arch string
		pin, want digest.Digest
		missing   string
	}{
		"tag":              {ref: imageRef, arch: "amd64", want: moved},
		"pin":              {ref: imageRef, arch: "arm64", pin: pin, want: pin},
		"digest in ref":    {ref: imageRef + "@" + pin.String(), arch: "arm64", want: pin},
		"not in the index": {ref: imageRef, arch: "s390x", pin: pin, missing: "no image for linux/s390x"},
		"other arch":       {ref: imageRef, arch: "arm64", missing: "no image for linux/arm64"},
		"unknown tag":      {ref: imageRef + "0", arch: "amd64", missing: "404 Not Found"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := client(bed.URL).Image(t.Context(), tc.ref, tc.pin, tc.arch)
			if tc.missing != "" {
				wantError(t, err, tc.missing, true)
				return
			}
			if err != nil || got.Digest.String() != tc.want.String() || !bytes.Equal(got.Config, must(image(tc.arch).RawConfigFile())) {
				t.Errorf("got %s with the config %s, %v", got.Digest, got.Config, err)
			}
		})
	}
}

func TestImageIsVerified(t *testing.T) {
	bed := testbed.Start(t)
	pin := must(bed.AddImage(imageRef, image("amd64")))
	for path, pin := range map[string]digest.Digest{
		"manifests/1":                          "",
		pin.String():                           pin,
		must(image("amd64").Digest()).String(): pin,
		"blobs/":                               pin,
	} {
		bed.Inject(fault(testbed.Corrupt, 1, path))
		// Remove the digest header, so that only the pin and the parent's descriptor can reveal the
		// corruption.
		c := client(bed.URL)
		c.HTTP = &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
			resp, err := defaultTransport.RoundTrip(r)
			if err == nil && pin != "" {
				resp.Header.Del("Docker-Content-Digest")
			}
			return resp, err
		})}
		_, err := c.Image(t.Context(), imageRef, pin, "amd64")
		wantError(t, err, "failed verification", false)
	}
}

func TestTokenRequestIsRetried(t *testing.T) {
	bed := testbed.Start(t)
	must(bed.AddImage(imageRef, image("amd64")))
	bed.Inject(fault(testbed.Unavailable, 2, "^/token"))
	if err := pull(t, client(bed.URL), imageRef); err != nil || len(bed.Heal()) > 0 {
		t.Errorf("%v after %q", err, bed.Requests())
	}
}

func TestLogin(t *testing.T) {
	for name, tc := range map[string]struct {
		required, given string
		helper          error
		denied          bool
	}{
		"valid":          {required: "secret", given: "secret"},
		"wrong":          {required: "secret", given: "guess", denied: true},
		"missing":        {required: "secret", denied: true},
		"expired":        {given: "old"},
		"helper is down": {helper: errors.New("keychain is locked")},
	} {
		t.Run(name, func(t *testing.T) {
			bed := testbed.Start(t)
			must(bed.AddImage(imageRef, image("amd64")))
			// The blob storage server rejects requests that still carry the registry's token.
			bed.Username, bed.Password, bed.Storage = tc.required, tc.required, serve(t, bed)
			c := client(bed.URL)
			var asked []string
			c.Login = func(_ context.Context, registry string) (authn.AuthConfig, error) {
				asked = append(asked, registry)
				return authn.AuthConfig{Username: tc.given, Password: tc.given}, tc.helper
			}
			if err := pull(t, c, imageRef); tc.denied {
				wantError(t, err, "401 Unauthorized", true)
			} else if err != nil {
				t.Error(err)
			}
			if want := []string{strings.TrimPrefix(bed.URL, "http://")}; !slices.Equal(asked, want) {
				t.Errorf("asked for the logins of %q, want %q", asked, want)
			}
		})
	}
}

func TestRegistryMirrors(t *testing.T) {
	bed := testbed.New(testbed.Store(t.TempDir()))
	must(bed.AddImage("debian:12", image("amd64")))
	const hub, mirror, broken = "registry-1.docker.io", "mirror.example", "broken.example"
	for name, tc := range map[string]struct {
		upstream string
		mirrors  []string
		want     []string
		fails    bool
	}{
		"origin":               {want: []string{hub}},
		"engine's mirror":      {mirrors: []string{"https://" + mirror + "/docker.io/"}, want: []string{mirror}},
		"falls back":           {mirrors: []string{"https://" + broken, "https://" + mirror + "/empty"}, want: []string{broken, mirror, hub}},
		"upstream comes first": {upstream: "docker.io=https://" + mirror + "/docker.io", mirrors: []string{"https://" + broken}, want: []string{mirror}},
		"upstream replaces":    {upstream: "docker.io=https://" + broken, want: []string{broken}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			var hosts []string
			c := client(tc.upstream)
			c.HubMirrors = tc.mirrors
			c.HTTP = inMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !slices.Contains(hosts, r.Host) {
					hosts = append(hosts, r.Host)
				}
				if r.Host == broken {
					w.WriteHeader(http.StatusBadGateway)
					return
				}
				r.TLS = httptest.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+r.Host, nil).TLS
				if r.Host == hub {
					r.URL.Path = strings.Replace(r.URL.Path, "/v2/library", "/v2/docker.io/library", 1)
				}
				bed.ServeHTTP(w, r)
			}))
			if err := pull(t, c, "debian:12"); (err != nil) != tc.fails || !slices.Equal(hosts, tc.want) {
				t.Errorf("%v from %q, want %q", err, hosts, tc.want)
			}
		})
	}
}

// Go reads the proxy variables once, so the download runs in a new process.
func TestProxyFromEnvironment(t *testing.T) {
	const child = "KLUSTER_TEST_PROXY"
	if os.Getenv(child) != "" {
		if err := pull(t, client("http://mirror.invalid"), imageRef); err != nil {
			t.Fatal(err)
		}
		return
	}
	proxy := testbed.Start(t) // answers requests for any host
	must(proxy.AddImage(imageRef, image("amd64")))
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestProxyFromEnvironment$")
	cmd.Env = []string{child + "=1", "HTTP_PROXY=" + proxy.URL}
	if out, err := cmd.CombinedOutput(); err != nil || proxy.Served() < layer.Size {
		t.Errorf("%v after %d bytes through the proxy:\n%s", err, proxy.Served(), out)
	}
}
