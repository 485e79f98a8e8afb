package nodeimage_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// versions maps module paths to their versions after replace directives are applied.
type versions map[string]module.Version

// required returns the module versions that a go.mod selects. A module replaced by a local
// directory keeps its required version. Kubernetes staging modules are required at v0.0.0, so they
// get the published version given by the staging argument.
func required(f *modfile.File, staging string) versions {
	all := versions{}
	for _, r := range f.Require {
		all[r.Mod.Path] = r.Mod
	}
	for _, r := range f.Replace {
		have, ok := all[r.Old.Path]
		switch {
		case !ok || r.Old.Version != "" && r.Old.Version != have.Version:
		case r.New.Version != "":
			all[r.Old.Path] = r.New
		case have.Version == "v0.0.0":
			all[r.Old.Path] = module.Version{Path: have.Path, Version: staging}
		}
	}
	return all
}

// upstream returns the module versions that a module's own go.mod selects.
func upstream(ctx context.Context, m module.Version) versions {
	GinkgoHelper()
	args := []string{"list", "-m", "-json", m.String()}
	vendored := strings.HasSuffix(m.Version, "+incompatible") // Docker has vendor.mod instead of go.mod
	if vendored {
		args = []string{"mod", "download", "-json", m.String()}
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = os.TempDir(), GinkgoWriter
	out, err := cmd.Output()
	Expect(err).NotTo(HaveOccurred(), m.String())
	var found struct{ GoMod, Dir string }
	Expect(json.Unmarshal(out, &found)).To(Succeed())
	if vendored {
		found.GoMod = filepath.Join(found.Dir, "vendor.mod")
	}
	return required(readMod(found.GoMod), "v0."+strings.TrimPrefix(m.Version, "v1."))
}

func readMod(file string) *modfile.File {
	GinkgoHelper()
	text, err := os.ReadFile(file)
	Expect(err).NotTo(HaveOccurred())
	f, err := modfile.Parse(file, text, nil)
	Expect(err).NotTo(HaveOccurred())
	return f
}

// deviations lists the modules whose actual version differs from the wanted version, unless the
// catalog declares the actual version as a substitute.
func deviations(want, got versions, substitutes map[string]string) []string {
	var out []string
	for path, have := range got {
		if wanted, ok := want[path]; ok && have != wanted && have.Version != substitutes[path] {
			out = append(out, fmt.Sprintf("%s instead of %s", have, wanted))
		}
	}
	return out
}
