package release

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// sampleBinary returns a binary with third-party modules. The test binary cannot be used, because
// it does not record its modules.
func sampleBinary(t *testing.T) string {
	t.Helper()
	t.Setenv("CGO_ENABLED", "0")
	return strings.TrimSpace(run(t, "go", "tool", "-n", "crane"))
}

func TestNotices(t *testing.T) {
	binary := sampleBinary(t)
	text := run(t, "./notices.sh", binary, binary)
	for _, want := range []string{
		`= Go: LICENSE =`,
		`= github.com/google/go-containerregistry@\S+: LICENSE =`, // the main module
		`= github.com/docker/cli@\S+: NOTICE =`,
		`= github.com/spf13/pflag@\S+: LICENSE =+\s+Copyright \(c\) 2012 Alex Ogier`,
		`: zstd/internal/xxhash/LICENSE.txt =`, // code that klauspost/compress copied
	} {
		if n := len(regexp.MustCompile(want).FindAllString(text, -1)); n != 1 {
			t.Errorf("%q appears %d times, want once", want, n)
		}
	}
}

func TestNoticesRequireALicense(t *testing.T) {
	binary := sampleBinary(t)
	// Fill a private module cache from the host's cache, so that the test can remove a license.
	proxy := "file://" + strings.TrimSpace(run(t, "go", "env", "GOMODCACHE")) + "/cache/download"
	for name, value := range map[string]string{"GOPROXY": proxy, "GOMODCACHE": t.TempDir(), "GOFLAGS": "-modcacherw", "GOSUMDB": "off"} {
		t.Setenv(name, value)
	}
	run(t, "./notices.sh", binary)
	run(t, "sh", "-c", `rm "$GOMODCACHE"/github.com/spf13/pflag@*/LICENSE`)
	out, err := exec.CommandContext(t.Context(), "./notices.sh", binary).CombinedOutput()
	if err == nil || !regexp.MustCompile(`error: github.com/spf13/pflag@\S+ has no license file`).Match(out) {
		t.Errorf("got error %v, want a missing license of pflag", err)
	}
}
