package reset

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitQuiet(t *testing.T) {
	for busyFor, want := range map[time.Duration]string{0: "", 9 * time.Second: "", time.Hour: "changed ConfigMap ns/c (data.n)"} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			read := func(context.Context) (state, error) {
				count := min(time.Since(began), busyFor) / time.Second
				return objects{
					"configmaps/ns/c":                  manifest("ConfigMap", "c", "", fmt.Sprintf("data: {'n': '%d'}", count)),
					"events/ns/" + time.Now().String(): "{}",
				}.state(t), nil
			}
			first, _ := read(t.Context())
			got, err := awaitQuiet(t.Context(), first, read)
			if earliest := min(busyFor, quietTimeout) + quietPeriod; got != want || err != nil || time.Since(began) < earliest || time.Since(began) > earliest+quietPeriod {
				t.Errorf("busy for %s: got %q, %v after %s", busyFor, got, err, time.Since(began))
			}
		})
	}
}
