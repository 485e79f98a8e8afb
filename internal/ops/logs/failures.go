package logs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// LogDirTimeLayout is the format of the timestamp at the end of a log directory's name. The
// timestamp records when the failed attempt to create the cluster began.
const LogDirTimeLayout = "20060102T150405"

// FailedCreate is the log directory of a failed cluster creation.
type FailedCreate struct {
	Path  string
	Began time.Time
}

// FailuresIn lists the log directories of failed cluster creations in dir, oldest first.
func FailuresIn(dir string) ([]FailedCreate, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("listing the logs of failed creates: %w", err)
	}
	var found []FailedCreate
	for _, e := range entries {
		end := e.Name()[strings.LastIndex(e.Name(), "-")+1:]
		if at, err := time.Parse(LogDirTimeLayout, end); err == nil && e.IsDir() {
			found = append(found, FailedCreate{filepath.Join(dir, e.Name()), at})
		}
	}
	slices.SortFunc(found, func(a, b FailedCreate) int { return a.Began.Compare(b.Began) })
	return found, nil
}
