package nodeimage

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// Delimiters of an armored OpenPGP public key.
const (
	ArmorBegin = "-----BEGIN PGP PUBLIC KEY BLOCK-----"
	ArmorEnd   = "-----END PGP PUBLIC KEY BLOCK-----"
)

// Dearmor converts armored OpenPGP public keys to a binary keyring, ignoring any text outside the
// key blocks.
func Dearmor(text string) ([]byte, error) {
	var out []byte
	for _, rest := range strings.Split(text, ArmorBegin)[1:] {
		block, _, found := strings.Cut(rest, ArmorEnd)
		if !found {
			return nil, errors.New("unterminated public key block")
		}
		data, err := dearmorBlock(block)
		if err != nil {
			return nil, fmt.Errorf("decoding public key block: %w", err)
		}
		out = append(out, data...)
	}
	if len(out) == 0 {
		return nil, errors.New("no public key block found")
	}
	return out, nil
}

// dearmorBlock decodes the body of an armored block: headers, an empty line, base64 data and a
// checksum ("=Ab7w"). The checksum is ignored because the key's fingerprint is pinned.
func dearmorBlock(block string) ([]byte, error) {
	var body strings.Builder
	headers := true
	for _, line := range strings.Split(strings.TrimPrefix(block, "\n"), "\n") {
		line = strings.TrimSpace(line)
		switch {
		case headers:
			headers = line != ""
		case !strings.HasPrefix(line, "="):
			body.WriteString(line)
		}
	}
	return base64.StdEncoding.DecodeString(body.String())
}
