package timings

import (
	"slices"
	"time"
)

// Unknown is the duration in seconds assumed for a spec without timings.
const Unknown = 30

// Of returns the expected seconds of a spec, or Unknown.
func Of(seconds map[string]float64, spec string) float64 {
	if known, ok := seconds[spec]; ok {
		return known
	}
	return Unknown
}

// Work describes the remaining specs of a run. All durations are in seconds.
type Work struct {
	Running  []float64 // remaining time of the running specs
	Long     []float64 // remaining time of the specs that have a process of their own
	Parallel []float64 // specs waiting for a process
	Serial   []float64 // specs that run one at a time after all others
	Procs    int
}

// Left estimates how long the test run still needs. It assumes that the parallel specs start
// longest first, and that the serial specs run after them.
func (w Work) Left() time.Duration {
	free := make([]float64, max(1, w.Procs, len(w.Running))) // when each process becomes free
	copy(free, w.Running)
	for _, seconds := range slices.Backward(slices.Sorted(slices.Values(w.Parallel))) {
		free[slices.Index(free, slices.Min(free))] += seconds
	}
	total := slices.Max(append(free, w.Long...))
	for _, seconds := range w.Serial {
		total += seconds
	}
	return time.Duration(total * float64(time.Second))
}
