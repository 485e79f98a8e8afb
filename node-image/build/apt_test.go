package build

import (
	"context"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestMirrorsAreDebiansOwn(t *testing.T) {
	const text = "http://m.example/debian/\tbookworm\tmain\tDebian\n" +
		"http://m.example/debian/\tbookworm-updates\tmain\tDebian\n" +
		"http://m.example/security/\tbookworm-security\tmain\tDebian\n" +
		"http://m.example/debian/\tbookworm-backports\tmain\tDebian\n" +
		"http://m.example/debian/\tbookworm\tcontrib\tDebian\n" +
		"https://other.example/apt\tbookworm\tmain\tSomebody\n" +
		"https://other.example/sdk\tbookworm\tmain\t$(ORIGIN)\n"
	env := nodeimage.Env{Keyring: "/k.gpg", Sources: func() ([]nodeimage.AptSource, error) { return nodeimage.ParseSources(text), nil }}
	for suite, want := range map[string][]string{
		"bookworm": {
			"deb [signed-by=/k.gpg] http://m.example/debian/ bookworm main", "deb [signed-by=/k.gpg] http://m.example/debian/ bookworm-updates main",
			"deb [signed-by=/k.gpg] http://m.example/security/ bookworm-security main",
		},
		"trixie": {
			"deb [signed-by=/k.gpg] http://m.example/debian/ trixie main", "deb [signed-by=/k.gpg] http://m.example/debian/ trixie-updates main",
			"deb [signed-by=/k.gpg] http://m.example/security/ trixie-security main",
		},
	} {
		got, err := env.Mirrors(context.Background(), suite)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
}

// TestMirrorsThatAptHasNotRead covers sources without an origin, as before "apt-get update".
func TestMirrorsThatAptHasNotRead(t *testing.T) {
	for release, want := range map[string][]string{
		"NAME=Debian\nID=debian\n":    {"deb [signed-by=/k.gpg] http://m.example/debian/ bookworm main"},
		"ID=ubuntu\nID_LIKE=debian\n": nil,
	} {
		env := nodeimage.Env{Keyring: "/k.gpg", OSRelease: newMachine(t).write("os-release", release), Sources: func() ([]nodeimage.AptSource, error) {
			return nodeimage.ParseSources("http://m.example/debian/\tstable\tmain\t$(ORIGIN)\n"), nil
		}}
		if got, err := env.Mirrors(t.Context(), "bookworm"); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v", release, got, err)
		}
	}
}

func TestTransportOptions(t *testing.T) {
	got := nodeimage.TransportOptions("APT::Architecture \"amd64\";\nAcquire::http::Proxy \"http://p.example:3128\";\nAcquire::https \"\";\nAcquire::cdrom \"x\";\n")
	want := []string{`APT::Install-Recommends "false"`, `Acquire::http::Proxy "http://p.example:3128"`}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestParseStatus(t *testing.T) {
	got := parseStatus("Package: a\nStatus: install ok installed\nVersion: 1:2-3\nDescription: x\n y\n\nPackage: b\nStatus: deinstall ok config-files\nVersion: 1\n")
	if diff := cmp.Diff([]nodespec.PackageRecord{{Name: "a", Version: "1:2-3"}}, got); diff != "" {
		t.Error(diff)
	}
}
