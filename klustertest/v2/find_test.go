package klustertest

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingOrOldBinarySaysWhatToInstall(t *testing.T) {
	f := newFake(t)
	f.on("version", reply{Stdout: `{"version": "v0.1.0"}`})
	for _, test := range []struct {
		variable, path string
		want           error
	}{
		{"", t.TempDir(), ErrNotInstalled},
		{filepath.Join(f.dir, "missing"), f.dir, ErrNotInstalled},
		{"", f.dir, ErrTooOld},
	} {
		t.Setenv(binaryVariable, test.variable)
		t.Setenv("PATH", test.path)
		_, err := Acquire(context.Background(), Options{})
		if !errors.Is(err, test.want) || !strings.Contains(err.Error(), "go install "+toolPackage) {
			t.Errorf("%+v: error = %v", test, err)
		}
	}
}
