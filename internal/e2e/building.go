package e2e

import (
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/status"
)

// building is the step of a suite's build. It calls nearly once, when the rest of the build takes
// about as long as creating a cluster.
type building struct {
	status.Step
	nearly func()
	once   sync.Once
}

// Progress takes milliseconds of estimates.
func (b *building) Progress(done, total int64) {
	b.Step.Progress(done, total)
	if time.Duration(total-done)*time.Millisecond <= createTime {
		b.once.Do(b.nearly)
	}
}
