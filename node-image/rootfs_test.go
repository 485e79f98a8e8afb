package nodeimage

import (
	"io/fs"
	"path"
	"strings"
	"testing"
)

// TestServicesAlwaysRestart checks that services restart even if they are killed repeatedly. By
// default, systemd gives up on a service that exits five times in ten seconds.
func TestServicesAlwaysRestart(t *testing.T) {
	found := 0
	err := fs.WalkDir(rootFiles, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".service" {
			return err
		}
		text, err := fs.ReadFile(rootFiles, name)
		if err != nil || !strings.Contains(string(text), "\nRestart=always\n") {
			return err
		}
		found++
		if !strings.Contains(string(text), "\nStartLimitIntervalSec=0\n") {
			t.Errorf("%s: systemd gives up on it", name)
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Fatalf("%d such services: %v", found, err)
	}
}
