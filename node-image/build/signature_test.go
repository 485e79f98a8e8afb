package build

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// These are the fingerprints of the primary keys in testdata/signed. The checksum files there list
// two files: "runc.amd64" with the content "runc", and "kubelet" with the content "kubelet".
const (
	signer   = "BD2C43A7182DF103C2889FC712158CF7F5B0CD3C"
	stranger = "5A84F9FE011BE558763BCF9B33DD1516EDE7B88D"
	expired  = "382F9E7131138B8663302F9CEB55C6713F96F1E3"
)

func signed(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "signed", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// sums returns a SumFile for the test server's /sums. The key argument names the file that holds
// the signers' keys.
func sums(t *testing.T, signature, key, pinned string) *nodeimage.SumFile {
	t.Helper()
	return &nodeimage.SumFile{URL: "/sums", Signature: signature, Fingerprints: []string{pinned}, Armored: []byte(signed(t, key+".key"))}
}

func TestSignedSums(t *testing.T) {
	const detached = "/detached.asc"
	inside, plain := signed(t, "signer.asc"), signed(t, "sums")
	evil := sumOf("evil") + "  evil\n"
	for name, c := range map[string]struct {
		sums, signature, key, pinned string
		content                      string // content of the binary
		says                         string // "" when it is good
	}{
		"clearsigned":            {inside, nodeimage.SignatureInside, "signer", signer, "runc", ""},
		"detached":               {plain, detached, "signer", signer, "runc", ""},
		"changed inside":         {strings.Replace(inside, "runc.amd64", "evil.amd64", 1), nodeimage.SignatureInside, "signer", signer, "runc", "is invalid"},
		"changed, detached":      {evil + plain, detached, "signer", signer, "runc", "is invalid"},
		"not signed":             {plain, nodeimage.SignatureInside, "signer", signer, "runc", "signature is missing or malformed"},
		"no signature there":     {plain, "/none.asc", "signer", signer, "runc", "404"},
		"another's signature":    {signed(t, "stranger.asc"), nodeimage.SignatureInside, "signer", signer, "runc", "not made by a known key"},
		"key that is not pinned": {signed(t, "stranger.asc"), nodeimage.SignatureInside, "stranger", signer, "runc", "not by a pinned key"},
		"key expired since":      {signed(t, "expired.asc"), nodeimage.SignatureInside, "expired", expired, "runc", ""},
		"text before":            {evil + inside, nodeimage.SignatureInside, "signer", signer, "evil", "no checksum for evil"},
		"wrong content":          {inside, nodeimage.SignatureInside, "signer", signer, "evil", "its sha256 is"},
		"signature of no key":    {plain, "/sums", "signer", signer, "runc", ": signature "},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFetching(t, map[string]string{"/runc.amd64": c.content, "/sums": c.sums, detached: signed(t, "detached.asc")})
			p := release("runc", "/runc.amd64", "", "")
			if name == "text before" {
				p.URL = "/evil" // only the unsigned line lists this file
			}
			p.Sums = sums(t, c.signature, c.key, c.pinned)
			got, err := f.get(p)
			if c.says == "" {
				if err != nil || got != c.content {
					t.Errorf("got %q, %v", got, err)
				}
				return
			}
			f.nothingKept()
			var sum *download.ChecksumError
			var network *download.NetworkError
			if !errors.As(err, &sum) && !errors.As(err, &network) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("got %T: %v", err, err)
			}
		})
	}
}

// TestNoSums covers checksum files that cannot be downloaded.
func TestNoSums(t *testing.T) {
	for says, files := range map[string]map[string]string{
		"/sums: the server returned 404 Not Found": {"/runc.amd64": "runc"},
	} {
		f := newFetching(t, files)
		p := release("runc", "/runc.amd64", "", "")
		p.Sums = sums(t, nodeimage.SignatureInside, "signer", signer)
		if _, err := f.get(p); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
		f.nothingKept()
	}
}

func TestKeyValidity(t *testing.T) {
	const day = 24 * 60 * 60
	created := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	on := func(days int) *packet.Config {
		return &packet.Config{Algorithm: packet.PubKeyAlgoEdDSA, Time: func() time.Time { return created.AddDate(0, 0, days) }}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// Each case modifies a key after its subkey has made a signature on day 10.
	expire := func(sig *packet.Signature, days uint32) { sig.KeyLifetimeSecs = new(days * day) }
	primary := func(e *openpgp.Entity) *packet.Signature { return e.PrimaryIdentity().SelfSignature }
	subkey := func(e *openpgp.Entity) *openpgp.Subkey { return &e.Subkeys[len(e.Subkeys)-1] }
	for name, c := range map[string]struct {
		change   func(*openpgp.Entity)
		lifetime uint32 // lifetime of the signature
		says     string
	}{
		"valid":                 {change: func(*openpgp.Entity) {}},
		"expired after":         {change: func(e *openpgp.Entity) { expire(primary(e), 11) }},
		"expired before":        {change: func(e *openpgp.Entity) { expire(primary(e), 9) }, says: "expired key"},
		"subkey expired after":  {change: func(e *openpgp.Entity) { expire(subkey(e).Sig, 11) }},
		"subkey expired before": {change: func(e *openpgp.Entity) { expire(subkey(e).Sig, 9) }, says: "expired key"},
		"signature expired":     {change: func(e *openpgp.Entity) { expire(primary(e), 11) }, lifetime: day, says: "has expired"},
		"renewed, then expired": {change: func(e *openpgp.Entity) {
			primary(e).CreationTime = on(20).Now()
			expire(primary(e), 30)
		}},
		"revoked and expired": {says: "revoked key", change: func(e *openpgp.Entity) {
			must(e.RevokeKey(packet.KeyRetired, "", on(20)))
			expire(primary(e), 30)
		}},
		"subkey revoked": {says: "revoked key", change: func(e *openpgp.Entity) {
			must(e.RevokeSubkey(subkey(e), packet.KeySuperseded, "", on(20)))
		}},
	} {
		key, err := openpgp.NewEntity("signer", "", "", on(0))
		must(err)
		must(key.AddSigningSubkey(on(0)))
		signing := on(10)
		signing.SigLifetimeSecs = c.lifetime
		var signature bytes.Buffer
		must(openpgp.DetachSign(&signature, key, strings.NewReader("sums"), signing))
		c.change(key)
		err = checkSignature(openpgp.EntityList{key}, []string{fingerprint(key)}, []byte("sums"), signaturePackets(signature.Bytes()))
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %q", name, err, c.says)
		}
	}
}

func TestDearmor(t *testing.T) {
	const begin, end = "-----BEGIN PGP PUBLIC KEY BLOCK-----", "-----END PGP PUBLIC KEY BLOCK-----"
	for name, c := range map[string]struct{ text, says string }{
		"no block":    {"hello", "no public key block"},
		"not base64":  {begin + "\n\n!!!!\n" + end, "illegal base64"},
		"two, joined": {"a\n" + begin + "\nComment: x\n\nAAAA\n=abcd\n" + end + "\nb\n" + begin + "\n\nAAAA\n" + end, ""},
	} {
		got, err := nodeimage.Dearmor(c.text)
		if c.says != "" {
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: got %v", name, err)
			}
		} else if err != nil || len(got) != 6 {
			t.Errorf("%s: got %x, %v", name, got, err)
		}
	}
}

// TestPinnedKeysCanSign checks the embedded keys as of the day they were last reviewed.
func TestPinnedKeysCanSign(t *testing.T) {
	reviewed := time.Date(2026, 12, 26, 0, 0, 0, 0, time.UTC)
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range c.Releases {
		if r.Keys == "" {
			continue
		}
		data, err := fs.ReadFile(configs.Keys(), r.Keys)
		if err != nil {
			t.Fatal(err)
		}
		keys, err := readKeys(data)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Fingerprints {
			if !slices.ContainsFunc(keys, func(e *openpgp.Entity) bool {
				_, canSign := e.SigningKey(reviewed)
				return canSign && fingerprint(e) == f
			}) {
				t.Errorf("%s: %s has no key %s that can sign", r.Name, r.Keys, f)
			}
		}
	}
}
