package addonspec

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"testing"
	"text/template"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

func TestEmbeddedTableIsValid(t *testing.T) {
	if err := table(t).check(configs.AddonManifests()); err != nil {
		t.Error(err)
	}
}

var nameForm = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`)

// check validates the table and reports all problems.
func (t *Table) check(files fs.FS) error {
	var errs []error
	seen := map[string]bool{}
	for _, a := range t.all {
		if !nameForm.MatchString(a.Name) || seen[a.Name] {
			errs = append(errs, fmt.Errorf("%q: not a name, or twice", a.Name))
		}
		// An add-on may require only earlier add-ons, which rules out cycles.
		for _, r := range a.Requires {
			if before := t.find(r); !seen[r] || before.BuiltIn != "" {
				errs = append(errs, fmt.Errorf("%s: requires %q, which is not an optional add-on listed before it", a.Name, r))
			}
		}
		seen[a.Name] = true
		errs = append(errs, a.check())
	}
	folders, err := fs.ReadDir(files, ".")
	for _, f := range folders {
		if !seen[f.Name()] {
			errs = append(errs, fmt.Errorf("directory %s belongs to no add-on", f.Name()))
		}
	}
	return errors.Join(append(errs, err)...)
}

func (a *Addon) check() error {
	var errs []error
	add := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf(a.Name+": "+format, args...))
	}
	if a.Description == "" || len(a.own)+len(a.Files) == 0 {
		add("needs a description, and files or a directory of manifests")
	}
	if !slices.Contains([]Part{"", Early, Late}, a.BuiltIn) {
		add("builtIn: must be %s or %s, not %q", Early, Late, a.BuiltIn)
	}
	if a.BuiltIn != "" && len(a.Files)+len(a.Requires) > 0 {
		add("builtIn excludes files and requires: a create does not wait for a download")
	}
	if info, _ := a.CSIDriver["DriverInfo"].(map[string]any); a.CSIDriver != nil && info["Name"] == nil {
		add("csiDriver has no DriverInfo.Name")
	}
	if _, err := cri.GetOCI(a.OCIRuntime); err != nil {
		add("%w", err)
	}
	for _, f := range a.Files {
		if f.URL != "" {
			if f != (File{URL: f.URL, SHA256: f.SHA256}) || digest.SHA256.Validate(f.SHA256) != nil {
				add("file %q: needs a sha256, and no other field", f.URL)
			}
			continue
		}
		if _, err := path.Match(f.Path, ""); err != nil || f.Graph == "" || !fs.ValidPath(f.Path) {
			add("file %q: needs a graph, and a path", f.Path)
		}
	}
	for _, p := range a.Patches {
		if p.Kind == "" || p.Patch == "" {
			add("a patch needs a kind, and operations")
		}
		a.checkTemplate(p.Kind+" "+p.Name, p.Patch, add)
	}
	for _, m := range a.own {
		a.checkTemplate(m.name, m.text, add)
	}
	return errors.Join(errs...)
}

func (a *Addon) checkTemplate(name, text string, add func(string, ...any)) {
	if _, err := template.New(name).Funcs(Values{}.functions()).Parse(text); err != nil {
		add("%w", err)
	}
}
