package docker

import (
	"os"
	"strconv"
	"testing"
)

// TestFreeBytes checks that unknown free space is not reported as a full disk.
func TestFreeBytes(t *testing.T) {
	for path, known := range map[string]bool{t.TempDir(): true, "/proc": false, "/no/such/folder": false} {
		if free := freeBytes(path); (free > 0) != known {
			t.Errorf("%d bytes at %s", free, path)
		}
	}
}

// TestFindProcessOfUser checks that findProcess filters by user, because users may run their own
// Docker daemon next to root's.
func TestFindProcessOfUser(t *testing.T) {
	own := processName(os.Getpid())
	if got := findProcess(own, strconv.Itoa(os.Getuid())); got == 0 {
		t.Errorf("no process %q of this user", own)
	}
	if got := findProcess(own, "4294967294"); got != 0 {
		t.Errorf("process %d is not nobody's", got)
	}
}
