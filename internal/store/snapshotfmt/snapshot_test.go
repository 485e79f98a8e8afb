package snapshotfmt

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// sample returns a snapshot that sets every field of format version 1. testdata/v1.kluster holds
// this snapshot, with "state" as its etcd data.
func sample(t *testing.T, etcd string) *Snapshot {
	t.Helper()
	d := NewDraft(t.TempDir())
	t.Cleanup(func() { d.Close() })
	blob := func(text string) Blob { return must(d.AddBytes([]byte(text))) }
	patches := clusterconfig.Patches{
		Kubeadm: []string{"a"}, KubeadmJSON6902: []clusterconfig.JSON6902{{Group: "g", Version: "v", Kind: "k", Patch: "[]"}},
		Containerd: []string{"b"}, ContainerdJSON6902: []string{"c"},
	}
	return must(d.Finish(Content{
		Name: "base", Cluster: "c", Created: time.Unix(1e9, 0).UTC(), Kubernetes: "v1.37.3", Arch: "amd64", Revision: 7, Conformance: true,
		Subnets: []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")},
		Nodes:   []Node{{Name: "c-control-plane-1", Role: nodespec.RoleControlPlane, Addrs: []netip.Addr{netip.MustParseAddr("172.28.0.2")}}},
		Etcd:    blob(etcd), VolumeData: true, Volumes: []Volume{{blob("volume"), "c-control-plane-1", "/var/v"}},
		Images: []Image{{[]string{"a:1"}, []string{"a@d"}, blob("{}"), []Layer{{blob("layer"), blobOf([]byte("layer")).Digest, "chain"}}}},
	}, Setup{Keys: map[string][]byte{"ca.key": []byte("key")}, Encryption: []byte("secretbox"), Config: clusterconfig.Record{
		Cluster: v1alpha1.Cluster{Name: "c"}, Patches: patches, Authorities: []clusterconfig.CAFile{{Path: "/ca", PEM: []byte("pem")}},
		Nodes: []clusterconfig.RecordedNode{{Name: "c-control-plane-1", Spec: v1alpha1.Node{Role: "control-plane"}, Patches: patches}},
	}}))
}

// wantSame compares layers by their content, since compression may change.
func wantSame(t *testing.T, want, got *Snapshot) {
	t.Helper()
	defer got.Close()
	whole := func(s *Snapshot) []any {
		all := []any{s.Content, s.Setup}
		for _, b := range s.Content.Blobs()[1:] {
			all = append(all, must(s.Read(t.Context(), b)))
		}
		return all
	}
	if diff := cmp.Diff(whole(want), whole(got), cmpopts.IgnoreTypes(Blob{}), cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})); diff != "" {
		t.Error(diff)
	}
}

func written(t *testing.T, s *Snapshot, to ...Recipient) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "a.kluster")
	if err := s.WriteFile(t.Context(), file, to); err != nil {
		t.Fatal(err)
	}
	return file
}

func fileOf(t *testing.T, data []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Never regenerate testdata/v1.kluster: it represents the snapshots that users already have.
func TestFirstFormatOpens(t *testing.T) {
	wantSame(t, sample(t, "state"), must(OpenFile(t.Context(), "testdata/v1.kluster", Keys{})))
}

func TestFileIsPrivateAndNeverReplaced(t *testing.T) {
	s := sample(t, "state")
	file := written(t, s)
	if mode := must(os.Stat(file)).Mode(); mode != 0o600 {
		t.Errorf("mode %v", mode)
	}
	if err := sample(t, "other").WriteFile(t.Context(), file, nil); failure.Code(err) != failure.CodeUsage {
		t.Errorf("writing over it: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.WriteFile(ended, file+"2", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: %v", err)
	}
	if left := must(os.ReadDir(filepath.Dir(file))); len(left) != 1 {
		t.Errorf("the directory has %v", left)
	}
	wantSame(t, s, must(OpenFile(t.Context(), file, Keys{})))
}

// Changing any byte must be detected, unless the byte is irrelevant.
func TestDamage(t *testing.T) {
	s, key := sample(t, "state"), must(age.GenerateX25519Identity())
	keys := Keys{Identity: fileOf(t, []byte(key.String()))}
	for _, file := range []string{written(t, s), written(t, s, key.Recipient())} {
		whole := must(os.ReadFile(file))
		for at := 0; at < len(whole); at += 64 {
			flipped := bytes.Clone(whole)
			flipped[at] ^= 1
			for _, data := range [][]byte{whole[:at], flipped} {
				if got, err := OpenFile(t.Context(), fileOf(t, data), keys); err == nil {
					wantSame(t, s, got)
				} else if failure.Code(err) != failure.CodeUsage {
					t.Errorf("byte %d: %v", at, err)
				}
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	later := sample(t, "state")
	later.Content.Version++
	for file, want := range map[string]string{
		written(t, later):                  "unsupported format version 2",
		fileOf(t, nil):                     "not a kluster snapshot",
		fileOf(t, []byte("kind: Cluster")): "not a kluster snapshot",
		fileOf(t, must(os.ReadFile("testdata/v1.kluster"))[:3000]): "damaged or truncated",
		t.TempDir():       "not a regular file",
		"missing.kluster": "no such file",
	} {
		if _, err := OpenFile(t.Context(), file, Keys{}); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestEncryption(t *testing.T) {
	s, key := sample(t, "state"), must(age.GenerateX25519Identity())
	file := written(t, s, must(Keys{}.Recipients([]string{key.Recipient().String()}))...)
	if bytes.Contains(must(os.ReadFile(file)), []byte("control-plane")) {
		t.Error("the file can be read")
	}
	wantSame(t, s, must(OpenFile(t.Context(), file, Keys{Identity: fileOf(t, []byte("\ufeff# saved on Windows\r\n \r\n"+key.String()+" \r\n"))})))
	for _, keys := range []Keys{{}, {Identity: fileOf(t, []byte(must(age.GenerateX25519Identity()).String()))}} {
		if _, err := OpenFile(t.Context(), file, keys); !errors.Is(err, errNoKey) {
			t.Errorf("without its key: %v", err)
		}
	}
	for _, word := range []string{key.String(), "", PassphraseRecipient} {
		if _, err := (Keys{}).Recipients([]string{word}); err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("--encrypt %q: %v", word, err)
		}
	}
}

func TestRegistry(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	defer server.Close()
	at := func(tag string) Repository {
		return Repository{Ref: must(name.NewTag(server.Listener.Addr().String() + "/saved:" + tag))}
	}
	first, second := sample(t, "state"), sample(t, "later")
	if added := must(at("1").Push(t.Context(), first)); added != Bytes(first.Content.Blobs()) {
		t.Errorf("the first added %d bytes", added)
	}
	if taken, free := at("1").Check(t.Context()), at("2").Check(t.Context()); taken == nil || free != nil {
		t.Errorf("a taken tag: %v; a free one: %v", taken, free)
	}
	if added := must(at("2").Push(t.Context(), second)); added != second.Content.Etcd.Size {
		t.Errorf("the second added %d bytes", added)
	}
	wantSame(t, second, must(at("2").Open(t.Context())))
}

func TestPlaceOf(t *testing.T) {
	for want, refs := range map[Place][]string{
		InEngine:   {"base", "pr_12-a"},
		InFile:     {"a.kluster", "./base", "out.d/a", "../10:00", "/tmp/10:00", `C:\a.kluster`, "C:/a.kluster"},
		InRegistry: {"localhost:5001/a:b", "registry.example/a/b:c", "registry.example/a@sha256:00"},
	} {
		for _, ref := range refs {
			if got := PlaceOf(ref); got != want {
				t.Errorf("%s: got %d, want %d", ref, got, want)
			}
		}
	}
}

func TestSetupThatExpands(t *testing.T) {
	for says, setup := range map[string][]byte{
		"more than 16 MiB": make([]byte, maxDocument+1),
		"JSON objects":     []byte(`{"config":{"nodes":[` + strings.Repeat("{},", 1e5) + `{}]}}`),
	} {
		s, d := sample(t, "state"), NewDraft(t.TempDir())
		t.Cleanup(func() { d.Close() })
		s.Content.Setup = must(d.AddBytes(setup))
		if _, err := Open(t.Context(), s.Content, &d.blobs); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
	}
}
