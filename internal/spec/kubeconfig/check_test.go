package kubeconfig

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	dir := t.TempDir()
	file := func(name, data string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	link := filepath.Join(dir, "link")
	if err := os.Symlink(link, link); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		path, want string // "" when it can be used
	}{
		"none yet":         {filepath.Join(dir, "a", "b", "config"), ""},
		"one":              {file("one", theirs), ""},
		"empty":            {file("empty", ""), ""},
		"a folder":         {dir, "not a regular file"},
		"broken":           {file("broken", "clusters: ["), "not a kubeconfig"},
		"odd":              {file("odd", "apiVersion: v1\nkind: Pod\n"), "not a kubeconfig"},
		"below a file":     {filepath.Join(file("f", ""), "config"), "not a directory"},
		"far below a file": {filepath.Join(file("g", ""), "a", "config"), "not a directory"},
		"links in a ring":  {link, "too many symbolic links"},
	} {
		t.Run(name, func(t *testing.T) {
			err := Check(tt.path, "kluster-a")
			if (err == nil) != (tt.want == "") || err != nil && (!strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), tt.path)) {
				t.Errorf("got error %v, want %q", err, tt.want)
			}
		})
	}
	if _, err := os.Stat(filepath.Join(dir, "a")); !errors.Is(err, fs.ErrNotExist) {
		t.Error("checking made a folder")
	}
}
