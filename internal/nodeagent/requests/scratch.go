package requests

import (
	"bytes"
	"io"
	"os"
	"regexp"
)

// This file tells an application's data from the files that it writes merely because it runs.

var (
	// scratchPath matches run-time state, caches and locks, by their path in a container. CRI-O adds /etc/mtab
	// to every container.
	scratchPath = regexp.MustCompile(
		`^/(run|var/(run|lock|log|cache))/|/(\.cache|__pycache__|hsperfdata_[^/]*)/|\.(pid|lock)$|^/etc/mtab$`)
	// logPath matches names such as "log", "logs/today", "access_log" and "app.log.1".
	logPath = regexp.MustCompile(`[/._-]logs?($|[/.])`)
)

// isLog also looks at the content, because databases call their binary journals logs too.
func isLog(name, file string) bool { return logPath.MatchString(name) && isText(file) }

func isText(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 4096))
	return err == nil && !bytes.Contains(head, []byte{0})
}
