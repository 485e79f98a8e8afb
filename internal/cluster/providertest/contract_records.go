package providertest

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
)

// testRecord is a record that is removed when the test ends.
type testRecord struct {
	provider.Records
	name string
}

func newTestRecord(t *testing.T, p provider.Provider) testRecord {
	t.Helper()
	r := testRecord{p.Abilities().Records, "t-" + randomText()}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		wantIs(t, r.RemoveRecord(ctx, r.read(ctx, t)), nil)
	})
	return r
}

// read returns a record without a version if none is stored.
func (r testRecord) read(ctx context.Context, t *testing.T) provider.Record {
	t.Helper()
	all, err := r.Records.Records(ctx)
	wantIs(t, err, nil)
	found, _ := xslices.Find(all, func(stored provider.Record) bool { return stored.Name == r.name })
	found.Name = r.name
	return found
}

func (s *suite) TestStaleRecords(t *testing.T) {
	r, ctx := newTestRecord(t, s.p), t.Context()
	var stale []provider.Record
	for _, data := range []string{"a", "b", "c", `{"last": "ü"}`} {
		now := r.read(ctx, t)
		now.Data = data
		stale = append(stale, now)
		_, err := r.PutRecord(ctx, now)
		s.do(t, err)
	}
	last := r.read(ctx, t)
	for _, old := range stale {
		_, err := r.PutRecord(ctx, old)
		wantIs(t, err, provider.ErrConflict)
		wantIs(t, r.RemoveRecord(ctx, old), nil)
	}
	if got := r.read(ctx, t); got != last || got.Data != `{"last": "ü"}` {
		t.Errorf("after stale writes, the record is %+v, want %+v", got, last)
	}

	s.do(t, r.RemoveRecord(ctx, last))
	_, err := r.PutRecord(ctx, last)
	wantIs(t, err, provider.ErrConflict)
	if got := r.read(ctx, t); got.Version != "" {
		t.Errorf("a stale write revived the removed record: %+v", got)
	}
}

// Several clients increment a counter. No two may succeed with the same value.
func (s *suite) TestConcurrentRecords(t *testing.T) {
	const clients, limit = 4, 40
	r, ctx := newTestRecord(t, s.p), t.Context()
	var winners [limit + 1]atomic.Int32
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			for seen := 0; seen < limit && !t.Failed(); {
				now := r.read(ctx, t)
				value, _ := strconv.Atoi(now.Data) // a new record is empty
				if value < seen {
					t.Errorf("the counter went back from %d to %d", seen, value)
				}
				if seen = value; seen == limit {
					return
				}
				now.Data = strconv.Itoa(value + 1)
				_, err := r.PutRecord(ctx, now)
				if err == nil && winners[value+1].Add(1) > 1 {
					t.Errorf("two clients wrote the value %d", value+1)
				}
				if !errors.Is(err, provider.ErrConflict) {
					wantIs(t, err, nil)
				}
			}
		})
	}
	running.Wait()
}
