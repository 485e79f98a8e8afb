package snapshot

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
)

// PassphraseWord stands for a passphrase among recipients.
const PassphraseWord = "passphrase"

// Recipient is somebody who can open an encrypted file.
type Recipient = age.Recipient

// Keys lock and open files.
type Keys struct {
	// Identity is a file as age-keygen writes it; without one, files are opened by Passphrase.
	Identity string
	// Passphrase is asked only when one is needed; nil for none.
	Passphrase func() (string, error)
}

var errNoKey = failure.New("it is encrypted, and the key or passphrase is missing or wrong", failure.Exit(failure.CodeUsage),
	failure.Hint("give its age key with --identity FILE, or its passphrase in KLUSTER_PASSPHRASE"))

func (k Keys) passphrase() (string, error) {
	if k.Passphrase == nil {
		return "", nil
	}
	return k.Passphrase()
}

// Recipients reads age's public keys, or PassphraseWord alone.
func (k Keys) Recipients(words []string) ([]Recipient, error) {
	switch {
	case len(words) == 0:
		return nil, nil
	case !slices.Equal(words, []string{PassphraseWord}):
		all, err := age.ParseRecipients(strings.NewReader(strings.Join(words, "\n")))
		if err != nil { // whose text may quote a secret that was given by mistake
			return nil, failure.New(`encryption takes public keys of age (age1...), or the word "passphrase" alone`, failure.Exit(failure.CodeUsage))
		}
		return all, nil
	}
	phrase, err := k.passphrase()
	if err != nil {
		return nil, err
	}
	only, err := age.NewScryptRecipient(phrase)
	return []Recipient{only}, failure.With(err, failure.Exit(failure.CodeUsage), failure.Hint("give it in KLUSTER_PASSPHRASE"))
}

func encrypt(w io.Writer, to []Recipient, write func(io.Writer) error) error {
	if len(to) == 0 {
		return write(w)
	}
	locked, err := age.Encrypt(w, to...)
	if err != nil {
		return err
	}
	return cmp.Or(write(locked), locked.Close())
}

// decrypt gives a file's plain content, which never reaches the disk.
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
		_, err = plain.ReadAt(head, 0) // damage here would else look like a foreign file
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return io.NewSectionReader(plain, 0, size), nil
}

// maxWorkFactor bounds the scrypt cost that a file's header asks for: 1 GiB. kluster and age write 18.
const maxWorkFactor = 20

// lineEnds have the spaces around them that come with a pasted key, and that age refuses.
var lineEnds = regexp.MustCompile(`\s*[\r\n]\s*`)

func (k Keys) identities() ([]age.Identity, error) {
	if k.Identity == "" {
		phrase, err := k.passphrase()
		if err != nil || phrase == "" {
			return nil, cmp.Or(err, errNoKey)
		}
		only, err := age.NewScryptIdentity(phrase)
		if err != nil {
			return nil, err
		}
		only.SetMaxWorkFactor(maxWorkFactor)
		return []age.Identity{only}, nil
	}
	text, err := os.ReadFile(k.Identity)
	if err != nil {
		return nil, err
	}
	all, err := age.ParseIdentities(bytes.NewReader(lineEnds.ReplaceAll(bytes.TrimSpace(config.PlainText(text)), []byte("\n"))))
	if err != nil { // whose text may quote the key
		return nil, fmt.Errorf("%s holds no keys as age-keygen writes them", k.Identity)
	}
	return all, nil
}
