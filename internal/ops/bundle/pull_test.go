package bundle

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	fakeregistry "github.com/google/go-containerregistry/pkg/registry"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

type mutedStep = status.Step

// notes is a Reporter that records notes.
type notes struct {
	mutedStep
	text strings.Builder
}

func (n *notes) Note(format string, args ...any) { fmt.Fprintf(&n.text, format+"\n", args...) }

func TestFindImage(t *testing.T) {
	wanted, err := nodeimage.Resolve(t.Context(), nodeimages.Options{}, nodeimage.Env{})
	if err != nil {
		t.Fatal(err)
	}
	const other = nodespec.ImageRepository + ":v1.37.3-0123456789ab"
	made := nodespec.Manifest{Kubernetes: wanted.Kubernetes, Runtimes: []string{"containerd", "cri-o"}}
	own := made
	own.Components = []nodespec.ComponentRecord{{Name: "kubelet", Source: nodeimage.SourceFile}}
	older := made
	older.Kubernetes = "v1.36.3"
	registry := made
	registry.Components = []nodespec.ComponentRecord{{Name: registryserver.Component}}
	for name, c := range map[string]struct {
		existing map[string]nodespec.Manifest
		extra    []string
		from     string
		want     string
		says     string // text expected in a note or in the error
	}{
		"its own":                    {map[string]nodespec.Manifest{other: made, wanted.Ref(): made}, nil, "", wanted.Ref(), ""},
		"of another release":         {map[string]nodespec.Manifest{other: made}, nil, "", other, "built by another kluster release"},
		"with a program of a user's": {map[string]nodespec.Manifest{other: own}, nil, "engine", "", "no matching node image found"},
		"another Kubernetes":         {map[string]nodespec.Manifest{other: older}, nil, "engine", "", "no matching node image found"},
		"with a registry's program":  {map[string]nodespec.Manifest{other: registry}, []string{registryserver.Component}, "engine", other, "built by another kluster release"},
		"without that":               {map[string]nodespec.Manifest{other: made}, []string{registryserver.Component}, "engine", "", "no matching node image found"},
		"no registry":                {nil, nil, "registry", "", "no matching node image found"},
	} {
		t.Run(name, func(t *testing.T) {
			i, noted := install(t), &notes{mutedStep: status.Discard}
			i.Reporter = noted
			for ref, m := range c.existing {
				m.Arch = runtime.GOARCH
				clustertest.Hold(t, i.engine, ref, clustertest.Booted, m)
			}
			got, err := nodeimages.Find(t.Context(), i.Env, nodeimages.Options{Extra: c.extra}, c.from, status.Discard)
			if said := noted.text.String() + fmt.Sprint(err); got != c.want || (err == nil) != (c.want != "") || !strings.Contains(said, c.says) {
				t.Errorf("%q, %s", got, said)
			}
		})
	}
}

func TestOldImagesCanBeTurnedOff(t *testing.T) {
	i := install(t)
	old := nodespec.Manifest{Kubernetes: "v1.37.3", Arch: runtime.GOARCH, Runtimes: []string{"containerd"}}
	clustertest.Hold(t, i.engine, nodespec.ImageRepository+":v1.37.3-0123456789ab", clustertest.Booted, old)
	for setting, wantFound := range map[string]bool{"": true, "off": false} {
		i.LookupEnv = func(name string) (string, bool) { return map[string]string{"KLUSTER_OLD_IMAGES": setting}[name], true }

		got, err := nodeimages.Find(t.Context(), i.Env, nodeimages.Options{Kubernetes: old.Kubernetes}, "engine", status.Discard)

		if (err == nil) != wantFound {
			t.Errorf("with %q, got %q, %v, want an image: %t", setting, got, err, wantFound)
		}
	}
}

// TestImagesComeFromARegistry checks that a host can pull the images that another host pushed.
func TestImagesComeFromARegistry(t *testing.T) {
	server := httptest.NewServer(fakeregistry.New(fakeregistry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	defer server.Close()
	repository := strings.TrimPrefix(server.URL, "http://") + "/kluster/node"
	from := install(t)
	data := saved(t, from)
	if _, err := Push(t.Context(), from.Env, bytes.NewReader(data), int64(len(data)), repository); err != nil {
		t.Fatal(err)
	}
	to := install(t)
	to.Repository = repository
	t.Setenv("PATH", t.TempDir()) // no Go
	to.LookupEnv = func(name string) (string, bool) { return map[string]string{download.OfflineVariable: "1"}[name], true }
	if ref, err := nodeimages.Find(t.Context(), to.Env, nodeimages.Options{Runtimes: []string{"cri-o"}}, "", status.Discard); err == nil {
		t.Errorf("%s was pulled in offline mode", ref)
	}
	to.LookupEnv = nil
	ref, err := nodeimages.Ensure(t.Context(), to.Env, nodeimages.Options{Runtimes: []string{"cri-o"}}, status.Discard)
	if err != nil {
		t.Fatal(err)
	}
	want, err := from.engine.Image(t.Context(), ref)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := to.engine.Image(t.Context(), ref); err != nil || got.ID != want.ID {
		t.Errorf("%s is %s and not %s: %v", ref, got.ID, want.ID, err)
	}
	server.Close()
	noted := &notes{mutedStep: status.Discard}
	to.Reporter = noted
	if _, err := nodeimages.Find(t.Context(), to.Env, nodeimages.Options{Runtimes: []string{"cri-dockerd"}}, "", status.Discard); err == nil {
		t.Error("there is an image without a registry and Go")
	}
	if !strings.Contains(noted.text.String(), repository) {
		t.Errorf("nobody is told that the registry fails: %s", noted.text.String())
	}
	if _, err := Push(t.Context(), to.Env, bytes.NewReader(data), int64(len(data)), "Not A Name"); err == nil {
		t.Error("a repository of no form was taken")
	}
}

// TestPullsSurviveFaultsButNotWrongBytes injects faults into either the first download or every
// download of each blob.
func TestPullsSurviveFaultsButNotWrongBytes(t *testing.T) {
	var corrupt, faulty atomic.Bool
	var seen sync.Map
	registry := fakeregistry.New(fakeregistry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			if corrupt.Load() {
				fmt.Fprint(w, "wrong bytes")
				return
			}
			if _, again := seen.LoadOrStore(r.URL.Path, true); faulty.Load() && !again {
				w.Header().Set("Content-Length", "1000") // promise a body, but send none
				return
			}
		}
		registry.ServeHTTP(w, r)
	}))
	defer server.Close()
	from, to := install(t), install(t)
	to.Repository = strings.TrimPrefix(server.URL, "http://") + "/kluster/node"
	data := saved(t, from)
	if _, err := Push(t.Context(), from.Env, bytes.NewReader(data), int64(len(data)), to.Repository); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", t.TempDir()) // no Go
	find := func() error {
		_, err := nodeimages.Find(t.Context(), to.Env, nodeimages.Options{Runtimes: []string{"cri-o"}}, "", status.Discard)
		return err
	}
	corrupt.Store(true)
	if err := find(); !errors.As(err, new(*download.ChecksumError)) {
		t.Errorf("wrong bytes: %v", err)
	}
	corrupt.Store(false)
	faulty.Store(true)
	if err := find(); err != nil {
		t.Errorf("broken connections: %v", err)
	}
}
