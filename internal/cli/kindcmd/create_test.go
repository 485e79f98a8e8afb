package kindcmd

import (
	"testing"
	"time"
)

func TestWaitExpiresBeforeCreateTimesOut(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Minute, createTimeout, time.Hour} {
		if left := (&createOptions{wait: wait}).timeout() - wait; left < createTimeout {
			t.Errorf("--wait %v leaves only %v to start the API server", wait, left)
		}
	}
}
