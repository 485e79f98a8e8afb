package testbed

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// Signer signs checksum files instead of a project's maintainers. Anyone can derive its private key, so
// only a kluster binary that a test has built may trust it.
type Signer struct {
	// PublicKey is armored, like the files in configs/keys.
	PublicKey   []byte
	Fingerprint string

	key *openpgp.Entity
}

// NewSigner returns the same key on every call, so that Go can cache the build that trusts it.
func NewSigner() (*Signer, error) {
	key, err := openpgp.NewEntity("kluster test bed", "", "", &packet.Config{
		Algorithm: packet.PubKeyAlgoEdDSA,
		Rand:      rand.NewChaCha8([32]byte{}),
		Time:      func() time.Time { return time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC) },
	})
	if err != nil {
		return nil, fmt.Errorf("generating the test bed's key: %w", err)
	}

	var public bytes.Buffer
	w, err := armor.Encode(&public, openpgp.PublicKeyType, nil)
	if err != nil {
		return nil, err
	}
	err = errors.Join(key.Serialize(w), w.Close())
	return &Signer{PublicKey: public.Bytes(), Fingerprint: fmt.Sprintf("%X", key.PrimaryKey.Fingerprint), key: key}, err
}

// ClearSign returns text with its signature, like "gpg --clear-sign".
func (s *Signer) ClearSign(text string) ([]byte, error) {
	var signed bytes.Buffer
	w, err := clearsign.Encode(&signed, s.key.PrivateKey, nil)
	if err != nil {
		return nil, err
	}
	_, err = io.WriteString(w, text)
	err = errors.Join(err, w.Close())
	return signed.Bytes(), err
}
