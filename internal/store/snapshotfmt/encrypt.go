package snapshotfmt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
)

// PassphraseRecipient is the keyword given instead of a public key to encrypt with a passphrase.
const PassphraseRecipient = "passphrase"

// Recipient is a public key or passphrase that a file is encrypted to.
type Recipient = age.Recipient

// Keys holds the secrets for encrypting and decrypting snapshot files.
type Keys struct {
	// Identity is the path of an age-keygen key file. If empty, files are decrypted with
	// Passphrase.
	Identity string
	// Passphrase is called only when a passphrase is needed. It may be nil.
	Passphrase func() (string, error)
}

var errNoKey = failure.New("the file is encrypted and the key or passphrase is missing or wrong", failure.Exit(failure.CodeUsage),
	failure.Hint("pass the age key with --identity FILE, or set KLUSTER_PASSPHRASE"))

func (k Keys) passphrase() (string, error) {
	if k.Passphrase == nil {
		return "", nil
	}
	return k.Passphrase()
}

// Recipients parses a list of age public keys, or a single PassphraseRecipient.
func (k Keys) Recipients(words []string) ([]Recipient, error) {
	switch {
	case len(words) == 0:
		return nil, nil
	case !slices.Equal(words, []string{PassphraseRecipient}):
		all, err := age.ParseRecipients(strings.NewReader(strings.Join(words, "\n")))
		if err != nil { // omit err, which may contain a private key passed by mistake
			return nil, failure.New(`invalid encryption recipient: must be age public keys (age1...) or the single word "passphrase"`, failure.Exit(failure.CodeUsage))
		}
		return all, nil
	}
	phrase, err := k.passphrase()
	if err != nil {
		return nil, err
	}
	only, err := age.NewScryptRecipient(phrase)
	return []Recipient{only}, failure.With(err, failure.Exit(failure.CodeUsage), failure.Hint("set KLUSTER_PASSPHRASE"))
}

func encrypt(w io.Writer, to []Recipient, write func(io.Writer) error) error {
	if len(to) == 0 {
		return write(w)
	}
	locked, err := age.Encrypt(w, to...)
	if err != nil {
		return err
	}
	if err := write(locked); err != nil {
		return err
	}
	return locked.Close()
}

// decrypt returns a reader for the plaintext of file. The plaintext is never written to disk.
func (k Keys) decrypt(file *io.SectionReader) (*io.SectionReader, error) {
	const magic = "age-encryption.org/"
	head := make([]byte, len(magic))
	if n, _ := file.ReadAt(head, 0); string(head[:n]) != magic {
		return file, nil
	}
	identities, err := k.identities()
	if err != nil {
		return nil, failure.With(err, failure.Exit(failure.CodeUsage))
	}
	plain, size, err := age.DecryptReaderAt(file, file.Size(), identities...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, errNoKey
	}
	if err == nil {
		_, err = plain.ReadAt(head, 0) // read now, or corruption would be reported as "not a kluster snapshot"
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return io.NewSectionReader(plain, 0, size), nil
}

// maxWorkFactor is the highest scrypt work factor that a file header may request. Decrypting at
// this factor takes 1 GiB of memory. kluster and age encrypt with a factor of 18.
const maxWorkFactor = 20

// lineEnds matches line breaks and the whitespace around them. Pasted keys often contain such
// whitespace, and age rejects it.
var lineEnds = regexp.MustCompile(`\s*[\r\n]\s*`)

func (k Keys) identities() ([]age.Identity, error) {
	if k.Identity == "" {
		phrase, err := k.passphrase()
		if err != nil {
			return nil, err
		}
		if phrase == "" {
			return nil, errNoKey
		}
		only, err := age.NewScryptIdentity(phrase)
		if err != nil {
			return nil, err
		}
		only.SetMaxWorkFactor(maxWorkFactor)
		return []age.Identity{only}, nil
	}
	text, err := input.Identity.ReadFile(k.Identity)
	if err != nil {
		return nil, err
	}
	all, err := age.ParseIdentities(bytes.NewReader(lineEnds.ReplaceAll(bytes.TrimSpace(text), []byte("\n"))))
	if err != nil { // omit err, which may contain the private key
		return nil, fmt.Errorf("%s is not a valid age identity file", k.Identity)
	}
	return all, nil
}
