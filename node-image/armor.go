package nodeimage

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/armor"
)

// Dearmor converts armored OpenPGP public keys to a binary keyring, ignoring any text outside the
// key blocks.
func Dearmor(text string) ([]byte, error) {
	var keyring bytes.Buffer
	blocks := bufio.NewReader(strings.NewReader(text)) // shared, because Decode would otherwise read ahead
	for {
		block, err := armor.Decode(blocks)
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			_, err = keyring.ReadFrom(block.Body)
		}
		if err != nil {
			return nil, fmt.Errorf("decoding public key block: %w", err)
		}
	}

	if keyring.Len() == 0 {
		return nil, errors.New("no public key block found")
	}
	return keyring.Bytes(), nil
}
