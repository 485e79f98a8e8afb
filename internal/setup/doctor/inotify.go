package doctor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// limit is an inotify sysctl that all nodes on the host share. If its value is below the minimum,
// the kubelet and systemd fail with "too many open files" once a few nodes are running.
type limit struct {
	name        string // file name in proc/sys/fs/inotify
	minimum     int64
	recommended int64
}

var (
	instances = limit{"max_user_instances", 512, 8192}
	watches   = limit{"max_user_watches", 65536, 524288}
)

const inotifyDir = "proc/sys/fs/inotify"

func (l limit) sysctl() string { return "fs.inotify." + l.name }

func (l limit) read(root fs.FS) (int64, error) {
	text, err := fs.ReadFile(root, inotifyDir+"/"+l.name)
	if err != nil {
		return 0, fmt.Errorf("reading %s: %w", l.sysctl(), err)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("reading %s: %w", l.sysctl(), err)
	}
	return n, nil
}

func (l limit) run(e *examination, _ context.Context) finding { //nolint:revive // must match the signature in the checks table
	if !e.info.SharesKernel {
		return ok("not checked: the container engine does not share the host's kernel")
	}
	advice := fmt.Sprintf("run `sysctl -w %s=%d` (kluster create does this when run as root)", l.sysctl(), l.recommended)
	n, err := l.read(e.host.Root)
	switch {
	case err != nil:
		return finding{Warn, firstLine(err.Error()), advice}
	case n < l.minimum:
		return finding{Warn, fmt.Sprint(n), advice}
	}
	return ok("%d", n)
}

// RaiseInotify raises the host's inotify limits if they are too low for a few nodes. It prints one
// line per limit to w. If permission is denied, it prints the command that the user can run. That
// is not an error, because small clusters still work.
func RaiseInotify(w io.Writer) error { return raiseInotify(w, "/") }

func raiseInotify(w io.Writer, root string) error {
	var errs []error
	for _, l := range []limit{instances, watches} {
		errs = append(errs, l.raise(w, root))
	}
	return errors.Join(errs...)
}

func (l limit) raise(w io.Writer, root string) error {
	n, err := l.read(os.DirFS(root))
	if errors.Is(err, fs.ErrNotExist) || (err == nil && n >= l.minimum) {
		return nil // not Linux, or already high enough
	}
	if err != nil {
		return err
	}
	path := filepath.Join(root, inotifyDir, l.name)
	if err := os.WriteFile(path, []byte(strconv.FormatInt(l.recommended, 10)), 0); err != nil {
		_, err := fmt.Fprintf(w, "%s is low (%d); raise it with `sysctl -w %s=%d`\n", l.sysctl(), n, l.sysctl(), l.recommended)
		return err
	}
	_, err = fmt.Fprintf(w, "raised the host's %s from %d to %d until the next reboot\n", l.sysctl(), n, l.recommended)
	return err
}
