package build

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// verified returns the part of a checksum file's content that is signed by a pinned key.
func (d *fetcher) verified(ctx context.Context, s *nodeimage.SumFile, data []byte) ([]byte, error) {
	keys, err := readKeys(s.Armored)
	if err != nil {
		return nil, fmt.Errorf("reading the keys for %s: %w", s.URL, err)
	}
	if s.Signature == nodeimage.SignatureInside {
		block, _ := clearsign.Decode(data)
		if block == nil {
			return nil, untrusted(s, errors.New("signature is missing or malformed"))
		}
		// Use only the block's text, because any text around it is not signed.
		data, err = block.Plaintext, checkSignature(keys, s.Fingerprints, block.Bytes, block.ArmoredSignature.Body)
	} else {
		var signature []byte
		if signature, err = d.opts.Downloads.Text(ctx, s.Signature); err != nil {
			return nil, err
		}
		err = checkSignature(keys, s.Fingerprints, data, signaturePackets(signature))
	}
	if err != nil {
		return nil, untrusted(s, fmt.Errorf("untrusted checksum file: %w", err))
	}
	return data, nil
}

// untrusted returns the error for a checksum file without a valid signature.
func untrusted(s *nodeimage.SumFile, cause error) error {
	return failure.With(&download.ChecksumError{What: s.URL, Err: cause},
		failure.Hint("check your proxy or mirror; if you have verified the release yourself, add its sha256 to the file in KLUSTER_PINS"))
}

// readKeys parses a file of armored public keys.
func readKeys(armored []byte) (openpgp.EntityList, error) {
	packets, err := nodeimage.Dearmor(string(armored))
	if err != nil {
		return nil, err
	}
	return openpgp.ReadKeyRing(bytes.NewReader(packets))
}

// signaturePackets reads a detached signature, armored or binary.
func signaturePackets(signature []byte) io.Reader {
	if block, err := armor.Decode(bytes.NewReader(signature)); err == nil {
		return block.Body
	}
	return bytes.NewReader(signature)
}

// checkSignature verifies that text was signed by a pinned primary key or one of its subkeys. The
// key must not be revoked, and must have been valid at the time of signing. A key that has expired
// since is accepted, because old kluster releases must keep working and cannot update their keys.
func checkSignature(keys openpgp.EntityList, pinned []string, text []byte, signature io.Reader) error {
	sig, signer, err := openpgp.VerifyDetachedSignature(keys, bytes.NewReader(text), signature, nil)
	// The library checks expiry last, so ErrKeyExpired means that all other checks have passed.
	if errors.Is(err, pgperrors.ErrKeyExpired) && validWhenSigned(signer, sig) {
		err = nil
		if sig.SigExpired(time.Now()) {
			err = pgperrors.ErrSignatureExpired
		}
	}
	switch {
	case errors.Is(err, pgperrors.ErrUnknownIssuer):
		return errors.New("signature was not made by a known key")
	case errors.Is(err, pgperrors.ErrKeyRevoked):
		return fmt.Errorf("signature was made by the revoked key %s", fingerprint(signer))
	case errors.Is(err, pgperrors.ErrKeyExpired):
		return fmt.Errorf("signature was made by the expired key %s", fingerprint(signer))
	case errors.Is(err, pgperrors.ErrSignatureExpired):
		return errors.New("signature has expired or is not valid yet (check the system clock)")
	case err != nil:
		return fmt.Errorf("signature is invalid: %w", err)
	case !slices.Contains(pinned, fingerprint(signer)):
		return fmt.Errorf("signature was made by %s, not by a pinned key", fingerprint(signer))
	}
	return nil
}

// validWhenSigned reports whether the primary key and signing subkey were both still valid when sig
// was created.
func validWhenSigned(signer *openpgp.Entity, sig *packet.Signature) bool {
	ring := openpgp.EntityList{signer}
	used := slices.Concat(ring.KeysById(signer.PrimaryKey.KeyId), ring.KeysById(*sig.IssuerKeyId))
	return !slices.ContainsFunc(used, func(k openpgp.Key) bool {
		return k.PublicKey.KeyExpired(k.SelfSignature, sig.CreationTime)
	})
}

func fingerprint(e *openpgp.Entity) string { return fmt.Sprintf("%X", e.PrimaryKey.Fingerprint) }
