package trace

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// sampleEvery is the CPU sampling interval.
const sampleEvery = 50 * time.Millisecond

// sample holds the host's cumulative CPU time, in clock ticks.
type sample struct {
	at          time.Time
	busy, total int64
}

// SampleCPU records the host's CPU usage until stop is called, so that a trace distinguishes
// waiting from work. It records nothing if /proc/stat is unavailable.
func (r *Recorder) SampleCPU() (stop func()) {
	if r == nil {
		return func() {}
	}
	r.noteCPU()
	end := status.Every(sampleEvery, r.noteCPU)
	return func() { end(); r.noteCPU() }
}

func (r *Recorder) noteCPU() {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return
	}
	busy, total, err := parseStat(string(stat))
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = append(r.samples, sample{time.Now(), busy, total})
}

// parseStat parses the first line of /proc/stat: "cpu", followed by the total ticks spent in user,
// nice, system, idle, iowait, irq, softirq and steal. The remaining fields are already included in
// user and nice.
func parseStat(stat string) (busy, total int64, err error) {
	line, _, _ := strings.Cut(stat, "\n")
	fields := strings.Fields(line)
	if len(fields) < 5 || fields[0] != "cpu" {
		return 0, 0, fmt.Errorf("invalid cpu line in /proc/stat: %q", line)
	}
	for i, f := range fields[1:min(len(fields), 9)] {
		n, err := strconv.ParseUint(f, 10, 59) // 59 bits, so that the sum of eight fits in an int64
		if err != nil {
			return 0, 0, fmt.Errorf("field %d of %q is not a tick count", i+1, line)
		}
		total += int64(n)
		if i != 3 && i != 4 { // idle, iowait
			busy += int64(n)
		}
	}
	return busy, total, nil
}
