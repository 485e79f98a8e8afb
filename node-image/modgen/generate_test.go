package main

import (
	"testing"

	"golang.org/x/mod/modfile"
)

func TestNewerComparesGoVersions(t *testing.T) {
	file := func(version string) *modfile.File { return &modfile.File{Go: &modfile.Go{Version: version}} }
	for older, want := range map[string]string{"1.9": "1.26.0", "1.26.9": "1.26.10", "1.26rc1": "1.26.0"} {
		if a, b := newer(file(older), file(want)), newer(file(want), file(older)); a != want || b != want {
			t.Errorf("newer of %s and %s: got %s and, swapped, %s", older, want, a, b)
		}
	}
}
