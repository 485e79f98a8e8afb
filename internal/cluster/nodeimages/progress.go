package nodeimages

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// buildLine shows a build on one status line: its progress, the remaining time and the running
// tasks.
type buildLine struct {
	step status.Step

	mu   sync.Mutex
	runs []string
}

// Start implements build.Progress.
func (l *buildLine) Start(name string, _ time.Duration) func(error) {
	l.change(func() { l.runs = append(l.runs, name) })
	return func(error) {
		l.change(func() {
			if i := slices.Index(l.runs, name); i >= 0 {
				l.runs = slices.Delete(l.runs, i, i+1)
			}
		})
	}
}

func (l *buildLine) change(runs func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	runs()
	l.step.Detail(strings.Join(l.runs, ", "))
}

// Progress implements build.Progress.
func (l *buildLine) Progress(done, total int64) { l.step.Progress(done, total) }
