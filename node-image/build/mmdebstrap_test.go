package build

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"

	"github.com/kluster-project/kluster/internal/base/failure"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestMmdebstrapGetsTheEmbeddedKeys(t *testing.T) {
	for mirror, sources := range map[string][]nodeimage.AptSource{
		"http://m.example/debian":      {{URI: "http://m.example/debian", Suite: "stable", Component: "main", Origin: "Debian"}},
		"http://deb.debian.org/debian": nil,
	} {
		m := newMachine(t)
		m.env.Keyring, m.env.Sources = "", func() ([]nodeimage.AptSource, error) { return sources, nil }
		b := m.builder(Options{})
		if err := b.fetcher.mmdebstrap(t.Context(), nodeimage.Root{Suite: "trixie"}, nil, m.path("root.tar")); err != nil {
			t.Fatal(err)
		}
		args, _ := os.ReadFile(m.path("mmdebstrap.log"))
		keyring := regexp.MustCompile(`--keyring=(\S+) --skip=check/signed-by`).FindStringSubmatch(string(args))
		if keyring == nil || !strings.Contains(string(args), "deb [signed-by="+keyring[1]+"] "+mirror+" trixie main") {
			t.Fatalf("arguments: %s", args)
		}
		if _, err := os.Stat(keyring[1]); !os.IsNotExist(err) {
			t.Errorf("%s was not removed: %v", keyring[1], err)
		}
		if info, err := os.Stat(m.path("used.gpg")); err != nil || info.Mode().Perm() != 0o644 {
			t.Fatalf("apt cannot read the keyring: %v, %v", info, err)
		}
		data, _ := os.ReadFile(m.path("used.gpg"))
		keys, err := openpgp.ReadKeyRing(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		for _, root := range b.r.Roots {
			if !slices.ContainsFunc(keys, func(e *openpgp.Entity) bool { return strings.Contains(e.PrimaryIdentity().Name, "/"+root.Suite+")") }) {
				t.Errorf("no key for %s", root.Suite)
			}
		}
	}
}

func TestMmdebstrapOffline(t *testing.T) {
	m := newMachine(t)
	err := m.builder(Options{Offline: true}).fetcher.mmdebstrap(t.Context(), nodeimage.Root{}, nil, m.path("root.tar"))
	wantError[*nodeimage.HostError](t, err, "offline mode")
	if m.calls("mmdebstrap", "--") > 0 {
		t.Error("mmdebstrap was run")
	}
}

func TestMirrorWithAnUnknownKey(t *testing.T) {
	m := newMachine(t)
	m.env.Mmdebstrap = m.write("mmdebstrap", "#!/bin/sh\necho NO_PUBKEY 0123; exit 25\n")
	if err := os.Chmod(m.env.Mmdebstrap, 0o755); err != nil {
		t.Fatal(err)
	}
	err := m.builder(Options{}).fetcher.mmdebstrap(t.Context(), nodeimage.Root{}, nil, m.path("root.tar"))
	if hints := failure.Hints(err); len(hints) != 1 || !strings.Contains(hints[0], "check the host's apt sources") {
		t.Errorf("got %v with hints %q", err, hints)
	}
}
