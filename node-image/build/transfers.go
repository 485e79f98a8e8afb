package build

import (
	"fmt"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
)

// transfers reports parallel downloads as a single build step with a progress bar. The step is
// shown only once data arrives, so it never appears in a fully cached build.
type transfers struct {
	to status.Reporter

	mu          sync.Mutex
	step        status.Step
	holders     int
	done, total int64
}

// hold keeps the download progress bar from finishing until the returned function is called.
func (t *transfers) hold() (end func(error)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.holders++
	return func(err error) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.holders--
		if t.holders == 0 && t.step != nil {
			t.step.End(err)
			t.step, t.done, t.total = nil, 0, 0
		}
	}
}

// run calls transfer and adds its progress to the bar. size is in bytes, or 0 if unknown.
func (t *transfers) run(size int64, transfer func(download.Progress) error) error {
	end := t.hold()
	var done, total int64
	update := func(nowDone, nowTotal int64) {
		t.mu.Lock()
		defer t.mu.Unlock()
		nowTotal = max(nowTotal, nowDone, size)
		t.done, t.total = t.done+nowDone-done, t.total+nowTotal-total
		done, total = nowDone, nowTotal
		t.show()
	}
	update(0, size)
	err := transfer(update)
	end(err)
	return err
}

// minProgressSize is the total download size, in bytes, at which the progress bar appears.
// Manifests and other small files therefore do not show a progress bar.
const minProgressSize = 16 << 10

func (t *transfers) show() {
	if t.done == 0 || t.step == nil && t.total < minProgressSize {
		return
	}
	if t.step == nil {
		t.step = t.to.Step("downloading", 0)
	}
	const width = 20
	filled := int(width * t.done / t.total)
	t.step.Progress(t.done, t.total)
	t.step.Detail(fmt.Sprintf("[%s%s] %s/%s", strings.Repeat("=", filled), strings.Repeat(" ", width-filled), status.Size(t.done), status.Size(t.total)))
}
