package build

import (
	"path/filepath"
	"sync"
	"time"

	"github.com/moby/sys/atomicwriter"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Progress receives build progress. Its methods may be called concurrently. status.Step implements
// it.
type Progress interface {
	// Start reports the start of a long-running step and returns a function to call when it ends.
	// estimate is the expected duration, or 0 if unknown.
	Start(step string, estimate time.Duration) (done func(error))
	// Progress reports the completed and total work, in estimated milliseconds.
	Progress(done, total int64)
}

// stepTimer reports long-running steps to a Progress, and saves their durations as estimates for
// the next build.
type stepTimer struct {
	progress Progress
	file     string

	mu        sync.Mutex
	estimates map[string]time.Duration
	ended     map[string]bool
	parts     map[string]float64 // completed fraction, for steps that report one
}

func newStepTimer(c *cache.Store, progress Progress, estimates map[string]time.Duration) *stepTimer {
	if progress == nil {
		progress = status.Discard
	}
	k := &stepTimer{progress: progress, file: filepath.Join(c.Dir, "durations.json"), estimates: estimates, ended: map[string]bool{}, parts: map[string]float64{}}
	for step, took := range k.saved() {
		if _, wanted := estimates[step]; wanted {
			estimates[step] = took
		}
	}
	return k
}

// estimate returns how long a step is expected to take.
func (k *stepTimer) estimate(step string) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.estimates[step]
}

// start begins a step and returns the function that ends it.
func (k *stepTimer) start(step string) func(error) {
	k.mu.Lock()
	estimate, long := k.estimates[step]
	k.mu.Unlock()
	if !long {
		return func(error) {}
	}
	done, begin := k.progress.Start(title(step), estimate), time.Now()
	return func(err error) {
		done(err)
		if err == nil {
			k.end(step, time.Since(begin))
		}
	}
}

// end marks a step as complete. The duration is 0 if the output was cached.
func (k *stepTimer) end(step string, took time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, long := k.estimates[step]; !long || k.ended[step] {
		return
	}
	k.ended[step] = true
	if took > 0 {
		k.save(step, took)
	}
	k.reportProgress()
}

// part records the completed fraction of a step, from 0 to 1.
func (k *stepTimer) part(step string, done float64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, long := k.estimates[step]; long {
		k.parts[step] = min(done, 1)
		k.reportProgress()
	}
}

func (k *stepTimer) reportProgress() {
	var done, total int64
	for s, estimate := range k.estimates {
		total += estimate.Milliseconds()
		if k.ended[s] {
			done += estimate.Milliseconds()
		} else {
			done += int64(k.parts[s] * float64(estimate.Milliseconds()))
		}
	}
	k.progress.Progress(done, total)
}

// saved returns the step durations of earlier builds. It ignores a missing or corrupt file.
func (k *stepTimer) saved() map[string]time.Duration {
	var known map[string]time.Duration
	if readJSON(k.file, &known) != nil || known == nil {
		return map[string]time.Duration{}
	}
	return known
}

// save stores a step's duration. Errors are ignored, because only an estimate is lost.
func (k *stepTimer) save(step string, took time.Duration) {
	known := k.saved()
	known[step] = took
	_ = atomicwriter.WriteFile(k.file, encode.JSON(known), 0o644)
}
