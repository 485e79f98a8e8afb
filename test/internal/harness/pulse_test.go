package harness

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPulse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := &Pulse{at: time.Now(), failures: map[string]int{}}, time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second+countEvery/2)
		defer cancel()
		Repeat(ctx, countEvery, func(ctx context.Context) {
			p.beat(ctx, func(context.Context) error {
				if since := time.Since(began); since > 3*time.Second && since < 5*time.Second {
					return errors.New("away")
				}
				return nil
			})
		})
		if gap := p.Gap(); gap != 2*time.Second || p.answers != 81 || p.failures["away"] != 19 {
			t.Errorf("%s", p)
		}
		time.Sleep(time.Minute)
		if gap := p.Gap(); gap != time.Minute+countEvery/2 {
			t.Errorf("after a minute without probes: %s", p)
		}
	})
}
