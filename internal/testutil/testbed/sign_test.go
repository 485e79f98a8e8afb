package testbed

import (
	"bytes"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
)

// A test builds kluster with one Signer's key, and the test bed signs with another Signer.
func TestSignersShareOneKey(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	trusted, err := NewSigner()
	must(err)
	signer, err := NewSigner()
	must(err)
	if !bytes.Equal(signer.PublicKey, trusted.PublicKey) {
		t.Errorf("got the key\n%s\nwant\n%s", signer.PublicKey, trusted.PublicKey)
	}

	keys, err := openpgp.ReadArmoredKeyRing(bytes.NewReader(trusted.PublicKey))
	must(err)
	signed, err := signer.ClearSign("0123  runc.amd64\n")
	must(err)
	block, _ := clearsign.Decode(signed)
	if _, err := block.VerifySignature(keys, nil); err != nil {
		t.Errorf("got %v, want a valid signature", err)
	}
}
