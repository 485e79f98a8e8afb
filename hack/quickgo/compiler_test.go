package main

import (
	"os"
	"path/filepath"
	"testing"
)

// goRoot returns a GOROOT whose runtime has the given source.
func goRoot(t *testing.T, source string) string {
	t.Helper()
	root := t.TempDir()
	file := filepath.Join(root, runtimeFile)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestOnlyAKnownRuntimeIsPatched(t *testing.T) {
	for name, test := range map[string]struct{ source, want string }{
		"known":     {"a\n" + mapped + "b", "a\n" + askForHuge + mapped + "b"},
		"unknown":   {"a", ""},
		"ambiguous": {mapped + mapped, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var compiled []byte
			err := makeCompiler(goRoot(t, test.source), dir, func(...string) (err error) {
				compiled, err = os.ReadFile(filepath.Join(dir, filepath.Base(runtimeFile)))
				return err
			})
			if string(compiled) != test.want || (err == nil) != (test.want != "") {
				t.Errorf("compiled %q, want %q; error: %v", compiled, test.want, err)
			}
		})
	}
}

func TestStockCompiler(t *testing.T) {
	for setting, want := range map[string]bool{"": false, "0": false, "1": true} {
		t.Setenv("KLUSTER_STOCK_COMPILER", setting)
		if got := disabled(); got != want {
			t.Errorf("KLUSTER_STOCK_COMPILER=%s: disabled() = %v, want %v", setting, got, want)
		}
	}
}
