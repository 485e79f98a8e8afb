package wait

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetry(t *testing.T) {
	failed, late := errors.New("failed"), errors.New("late")
	for name, tc := range map[string]struct {
		backoff Backoff
		results []error // the last one repeats
		want    error
		seconds []int // when each try starts
	}{
		"succeeds":         {Backoff{First: time.Second}, []error{failed, failed, nil}, nil, []int{0, 1, 2}},
		"doubles":          {Backoff{Tries: 5, First: time.Second, Longest: 3 * time.Second}, []error{failed}, failed, []int{0, 1, 3, 6, 9}},
		"permanent":        {Backoff{First: time.Second}, []error{failed, Permanent(failed)}, failed, []int{0, 1}},
		"permanent at end": {Backoff{Tries: 1}, []error{Permanent(failed)}, failed, []int{0}},
		"own pause":        {Backoff{}, []error{After(7 * time.Second), nil}, nil, []int{0, 7}},
		"context ends":     {Backoff{First: 25 * time.Minute}, []error{failed}, late, []int{0, 1500, 3000}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeoutCause(t.Context(), time.Hour, late)
				defer cancel()
				began := time.Now()

				var seconds []int
				err := tc.backoff.Retry(ctx, func() error {
					seconds = append(seconds, int(time.Since(began).Seconds()))
					return tc.results[min(len(seconds), len(tc.results))-1]
				})

				isExact := err == tc.want //nolint:errorlint // a wrapper must not remain
				if !isExact || !slices.Equal(seconds, tc.seconds) {
					t.Errorf("got %#v after tries at %v, want %v after %v", err, seconds, tc.want, tc.seconds)
				}
			})
		})
	}
}

func TestPollFollowsItsPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()

		var seconds []int
		err := Poll(t.Context(), Doubling(time.Second, 4*time.Second), func(context.Context) (bool, error) {
			seconds = append(seconds, int(time.Since(began).Seconds()))
			return len(seconds) == 5, nil
		})

		if want := []int{0, 1, 3, 7, 11}; err != nil || !slices.Equal(seconds, want) {
			t.Errorf("got %v after polls at %v, want nil after %v", err, seconds, want)
		}
	})
}

func TestUntilReportsTheComplaintBeforeTheDeadline(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	want := errors.New("not ready")
	results := []error{errors.New("starting"), want, context.Canceled}

	err := Until(ctx, Steady(0), func(context.Context) error {
		next := results[0]
		results = results[1:]
		if len(results) == 0 {
			cancel()
		}
		return next
	})

	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}
