package input

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// laughs has ten times as many values on each line as on the one before.
func laughs() string {
	text := "a0: &a0 x\n"
	for i := range 30 {
		text += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 10))
	}
	return text
}

func TestRefusalsNameTheFileAndTheCause(t *testing.T) {
	wide := "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 10_000) + "]\n"
	for name, tc := range map[string]struct {
		kind          Kind
		content, want string
	}{
		"too large":          {Config, strings.Repeat(" ", 1<<20+1), "larger than 1 MiB, the limit for a configuration"},
		"wide aliases":       {MountedYAML, wide, "aliases expand to more than 1 MiB"},
		"deep aliases":       {Manifest, "a: 1\n---\n" + laughs(), "aliases expand to more than 128 MiB"},
		"many keys":          {MountedTOML, strings.Repeat("k = 1\n", maxTOMLKeys+1), "more than 10000 TOML keys"},
		"Latin-1":            {Kubeconfig, "a: 1\r\n# caf\xe9\n", "line 2 is not UTF-8 text"},
		"UTF-16 without BOM": {Manifest, "a\x00:\x00", "line 1 is not UTF-8 text"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(path, []byte(tc.content), 0o600); err != nil {
				t.Fatal(err)
			}

			err := tc.kind.Check([]string{path + ".missing", path})

			message := fmt.Sprint(err)
			if !strings.Contains(message, path) || !strings.Contains(message, tc.want) || failure.Code(err) != failure.CodeUsage {
				t.Errorf("got %q with status %d, want the path and %q with status 2", message, failure.Code(err), tc.want)
			}
		})
	}
}

func TestOrdinaryFilesPass(t *testing.T) {
	large := strings.Repeat("key: "+strings.Repeat("x", 995)+"\n", 50_000)
	for name, tc := range map[string]struct {
		kind          Kind
		content, want string
	}{
		"byte order mark":       {Config, "\ufeffa: 1\r\n", "a: 1\r\n"},
		"UTF-16":                {Pins, "\xff\xfea\x00\n\x00", "a\n"},
		"Latin-1 in a comment":  {Pins, "# caf\xe9", "# caf\xe9"},
		"bytes for a component": {MountedTOML, "\ufeffa = 1", "\ufeffa = 1"},
		"a few aliases":         {Manifest, "a: &a [1]\nb: *a", "a: &a [1]\nb: *a"},
		"not YAML":              {ManifestPart, "\xff&a: [", "\xff&a: ["},
		"50 MB":                 {Manifest, large, large},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := tc.kind.Read(strings.NewReader(tc.content))
			if err != nil || string(got) != tc.want {
				t.Errorf("got %.40q and %v, want %.40q", got, err, tc.want)
			}
		})
	}
}
