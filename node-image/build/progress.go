package build

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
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

// silent is a Progress that discards all reports.
type silent struct{}

func (silent) Start(string, time.Duration) func(error) { return func(error) {} }
func (silent) Progress(int64, int64)                   {}

// clock reports long-running steps to a Progress, and saves their durations as estimates for the
// next build.
type clock struct {
	tell Progress
	file string

	mu        sync.Mutex
	estimates map[string]time.Duration
	ended     map[string]bool
	parts     map[string]float64 // completed fraction, for steps that report one
}

// newClock returns a clock that tracks the steps in estimates.
func newClock(c *cache.Store, tell Progress, estimates map[string]time.Duration) *clock {
	if tell == nil {
		tell = silent{}
	}
	k := &clock{tell: tell, file: filepath.Join(c.Dir, "durations.json"), estimates: estimates, ended: map[string]bool{}, parts: map[string]float64{}}
	// If the file is missing or corrupt, keep the default estimates.
	known := map[string]time.Duration{}
	if data, err := os.ReadFile(k.file); err == nil && json.Unmarshal(data, &known) == nil {
		for step, took := range known {
			if _, wanted := estimates[step]; wanted {
				estimates[step] = took
			}
		}
	}
	return k
}

// estimate returns how long a step is expected to take.
func (k *clock) estimate(step string) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.estimates[step]
}

// start begins a step and returns the function that ends it.
func (k *clock) start(step string) func(error) {
	k.mu.Lock()
	estimate, long := k.estimates[step]
	k.mu.Unlock()
	if !long {
		return func(error) {}
	}
	done, begin := k.tell.Start(title(step), estimate), time.Now()
	return func(err error) {
		done(err)
		if err == nil {
			k.end(step, time.Since(begin))
		}
	}
}

// end marks a step as complete. took is 0 if the output was cached.
func (k *clock) end(step string, took time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, long := k.estimates[step]; !long || k.ended[step] {
		return
	}
	k.ended[step] = true
	if took > 0 {
		k.save(step, took)
	}
	k.share()
}

// part records the completed fraction of a step, from 0 to 1.
func (k *clock) part(step string, done float64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, long := k.estimates[step]; long {
		k.parts[step] = min(done, 1)
		k.share()
	}
}

// share reports the overall progress.
func (k *clock) share() {
	var done, total int64
	for s, estimate := range k.estimates {
		total += estimate.Milliseconds()
		if k.ended[s] {
			done += estimate.Milliseconds()
		} else {
			done += int64(k.parts[s] * float64(estimate.Milliseconds()))
		}
	}
	k.tell.Progress(done, total)
}

// save stores a step's duration. Errors are ignored, because only an estimate is lost.
func (k *clock) save(step string, took time.Duration) {
	known := map[string]time.Duration{}
	if data, err := os.ReadFile(k.file); err == nil {
		_ = json.Unmarshal(data, &known)
	}
	known[step] = took
	data := encode.JSON(known)
	tmp := fmt.Sprintf("%s.%d", k.file, os.Getpid())
	if os.WriteFile(tmp, data, 0o644) == nil {
		_ = os.Rename(tmp, k.file)
	}
}
