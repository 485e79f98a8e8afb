package nodeimage

import (
	"cmp"
	"io/fs"
	"net/http"
	"os"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/quickgo"
)

// Env is what Resolve and Build use of the machine. Its zero value is the
// machine as it is.
type Env struct {
	Go         string // the go command
	Mmdebstrap string // the mmdebstrap command
	Keyring    string // file with the keys of Debian's archive; empty for the embedded keys
	OSRelease  string // the os-release file
	// Deprecated: signatures are verified without gpgv, and this field is ignored.
	Gpgv string
	HTTP *http.Client
	Keys fs.FS // keys of upstreams' signatures
	// HugePages reports whether programs get huge pages when they ask for them, and else not.
	HugePages func() bool
	// Sources lists the machine's configured package sources.
	Sources func() ([]AptSource, error)
}

// WithDefaults fills in the machine as it is.
func (e Env) WithDefaults() Env {
	e.Go, e.Mmdebstrap = cmp.Or(e.Go, "go"), cmp.Or(e.Mmdebstrap, "mmdebstrap")
	e.OSRelease = cmp.Or(e.OSRelease, "/etc/os-release")
	e.HTTP = cmp.Or(e.HTTP, http.DefaultClient)
	if e.Keys == nil {
		e.Keys = configs.Keys()
	}
	if e.HugePages == nil {
		e.HugePages = quickgo.HugePages
	}
	return e
}

// GoEnv is the environment of every go command: the machine's own, less what
// would change the result.
func GoEnv(more ...string) []string {
	env := append(os.Environ(), "GOTOOLCHAIN=local", "GOWORK=off", "GOFLAGS=", "GOEXPERIMENT=", "GO111MODULE=on", "LC_ALL=C")
	return append(env, more...)
}

// DigestFile is the digest of a file, "sha256:...".
func DigestFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum, err := digest.FromReader(f)
	return sum.String(), err
}

// DigestOf is the digest of data, "sha256:...".
func DigestOf(data []byte) string { return digest.FromBytes(data).String() }
