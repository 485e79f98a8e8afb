package e2e

import (
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// building wraps the progress step of a suite build. It calls nearlyDone once, when the remaining
// build time drops to createTime.
type building struct {
	status.Step
	nearlyDone func()
	once       sync.Once
}

// Progress reports the build's progress. done and total are estimates in milliseconds.
func (b *building) Progress(done, total int64) {
	b.Step.Progress(done, total)
	if time.Duration(total-done)*time.Millisecond <= createTime {
		b.once.Do(b.nearlyDone)
	}
}
