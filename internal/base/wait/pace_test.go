package wait

import (
	"testing"
	"time"
)

func TestPacer(t *testing.T) {
	const every = 100 * time.Millisecond
	for _, test := range []struct {
		waited, took, used, alone, asked time.Duration
	}{
		{0, time.Millisecond, time.Millisecond, every, every},
		{brief, 20 * time.Millisecond, time.Millisecond, every, 580 * time.Millisecond},
		{0, time.Second, 100 * time.Millisecond, 2900 * time.Millisecond, 2900 * time.Millisecond},
		{0, 20 * time.Millisecond, time.Second, 580 * time.Millisecond, 580 * time.Millisecond},
		{0, time.Minute, time.Minute, longest, longest},
		{time.Minute, 10 * time.Millisecond, 10 * time.Millisecond, 1990 * time.Millisecond, 1990 * time.Millisecond},
	} {
		alone, asked := Every(every).pause(test.waited, test.took, test.used), EveryExpensive(every).pause(test.waited, test.took, test.used)
		if alone != test.alone || asked != test.asked {
			t.Errorf("%+v: %s and %s", test, alone, asked)
		}
	}
}
