package nodeimage

import (
	"cmp"
	"io/fs"
	"net/http"
	"os"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Env holds the host dependencies of Resolve and Build. The zero value uses the real host.
type Env struct {
	Go         string // the go command
	Mmdebstrap string // the mmdebstrap command
	Keyring    string // Debian archive keyring file; empty for the embedded keys
	OSRelease  string // the os-release file
	HTTP       *http.Client
	Keys       fs.FS // public keys that verify upstream signatures
	// Sources lists the host's configured package sources.
	Sources func() ([]AptSource, error)
}

// WithDefaults returns e with unset fields filled in for the real host.
func (e Env) WithDefaults() Env {
	e.Go, e.Mmdebstrap = cmp.Or(e.Go, "go"), cmp.Or(e.Mmdebstrap, "mmdebstrap")
	e.OSRelease = cmp.Or(e.OSRelease, "/etc/os-release")
	e.HTTP = cmp.Or(e.HTTP, http.DefaultClient)
	if e.Keys == nil {
		e.Keys = configs.Keys()
	}
	return e
}

// GoEnv returns the environment for running the go command. It starts from the host's environment
// and overrides the variables that would affect the build output.
func GoEnv(more ...string) []string {
	env := append(os.Environ(), "GOTOOLCHAIN=local", "GOWORK=off", "GOFLAGS="+toolexecFlag(), "GOEXPERIMENT=", "GO111MODULE=on", "LC_ALL=C")
	return append(env, more...)
}

// toolexecFlag returns the -toolexec flag in GOFLAGS, if any. It selects a compiler wrapper, such as a
// cache. The user's other flags could change the binaries.
func toolexecFlag() string {
	flag, _ := xslices.Find(strings.Fields(os.Getenv("GOFLAGS")), func(f string) bool { return strings.HasPrefix(f, "-toolexec=") })
	return flag
}

// DigestFile returns the digest of a file as "sha256:...".
func DigestFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum, err := digest.FromReader(f)
	return sum.String(), err
}

// DigestOf returns the digest of data as "sha256:...".
func DigestOf(data []byte) string { return digest.FromBytes(data).String() }
