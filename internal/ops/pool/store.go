package pool

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/provider"
)

// store reads and writes the records in the provider. It takes no lock: a write fails with
// provider.ErrConflict if the record has changed since it was read.
type store struct {
	records provider.Records
	former  formerStore
	me      identity
}

// load returns the records as they are stored, sorted by name.
func (s store) load(ctx context.Context) ([]record, error) {
	stored, err := s.records.Records(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the records of pools: %w", err)
	}
	var all []record
	for _, raw := range stored {
		if r, ok := decode(raw); ok {
			all = append(all, r)
		}
	}
	all = s.former.addTo(all, s.me)
	slices.SortFunc(all, func(a, b record) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// decode returns false for a record that a newer kluster may have written.
func decode(raw provider.Record) (r record, ok bool) {
	r.stored = raw.Version
	err := json.Unmarshal([]byte(raw.Data), &r)
	return r, err == nil && r.Version == recordVersion && r.Name == raw.Name && r.Creation != ""
}

// isUnreadable reports whether a cluster has a record that load leaves out.
func (s store) isUnreadable(ctx context.Context, name string) bool {
	stored, _ := s.records.Records(ctx) // the next load reports the error
	raw, exists := xslices.Find(stored, func(raw provider.Record) bool { return raw.Name == name })
	_, ok := decode(raw)
	return exists && !ok
}

// all is like load, but reports a cluster as idle if its reservation is no longer valid.
func (s store) all(ctx context.Context) ([]record, error) {
	all, err := s.load(ctx)
	for i, r := range all {
		if r.free() || s.me.isValid(r.reservation) {
			continue
		}
		all[i] = r.losing(s.me.whyInvalid(r.reservation)).freed(Idle)
		all[i].abandoned = true
		if r.Until.Before(all[i].Since) {
			all[i].Since = r.Until
		}
	}
	return all, err
}

// writing returns a context that outlasts an interrupt, so that the outcome of a write is known.
func writing(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), clusterlock.LeaseTime/2)
}

// put stores r, and renews its reservation.
func (s store) put(ctx context.Context, r record) (record, error) {
	ctx, cancel := writing(ctx)
	defer cancel()
	if !r.free() {
		r.Until = time.Now().Add(clusterlock.LeaseTime)
	}
	write := func() (err error) {
		r.stored, err = s.records.PutRecord(ctx, provider.Record{Name: r.Name, Version: r.stored, Data: string(encode.JSON(r))})
		return err
	}
	if r.former == nil {
		err := write()
		return r, err
	}
	err := s.former.takeOver(ctx, r.former, write)
	r.former = nil
	return r, err
}

// reserve reserves r's cluster for this process, whoever holds it.
func (s store) reserve(ctx context.Context, r record, state State) (record, error) {
	r.reservation, r.State = s.me.newReservation(), state
	if state == Leased {
		r.Client, r.Since = s.me.client, time.Now()
	}
	return s.put(ctx, r)
}

// current returns the stored record that has r's reservation, or ErrLost.
func (s store) current(ctx context.Context, r record) (record, error) {
	all, err := s.load(ctx)
	if err != nil {
		return r, err
	}
	now, held := xslices.Find(all, func(now record) bool { return now.Name == r.Name && now.Claim == r.Claim })
	if !held {
		return r, lostError(r.Name, cmp.Or(whyLost(all, r.Claim), s.former.files.of(r).Lost))
	}
	return now, nil
}

// update replaces the reserved record r with next, even if ctx is canceled.
func (s store) update(ctx context.Context, r, next record) error {
	ctx, cancel := writing(ctx)
	defer cancel()
	for retry := false; ; retry = true {
		now, err := s.current(ctx, r)
		if retry && next.free() && errors.Is(err, ErrLost) {
			return nil // the write freed the cluster, and another process was quick to reserve it
		}
		if err != nil {
			return err
		}
		next.stored, next.former = now.stored, now.former
		if _, err := s.put(ctx, next); !errors.Is(err, provider.ErrConflict) {
			return err
		}
	}
}

// forget removes the reserved record r, even if ctx is canceled. It does nothing if the reservation
// is lost.
func (s store) forget(ctx context.Context, r record) error {
	ctx, cancel := writing(ctx)
	defer cancel()
	for {
		now, err := s.current(ctx, r)
		if errors.Is(err, ErrLost) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := s.records.RemoveRecord(ctx, provider.Record{Name: now.Name, Version: now.stored}); err != nil {
			return err
		}
	}
}

// checkEvery is how often a holder checks that it still has its reservation.
const checkEvery = time.Second

// keep renews r's reservation until stop is called, also after ctx is canceled. The returned context
// is canceled with ErrLost if the reservation is lost.
func (s store) keep(ctx context.Context, r record) (held context.Context, stop func()) {
	held, lose := context.WithCancelCause(ctx)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var renewing sync.WaitGroup
	renewing.Go(func() {
		var err error
		for err == nil && wait.For(ctx, checkEvery) {
			r, err = s.renew(ctx, r)
		}
		lose(err)
	})
	return held, func() {
		cancel()
		renewing.Wait()
	}
}

// renew renews r's reservation if that is due. It fails only if the reservation is lost.
func (s store) renew(ctx context.Context, r record) (record, error) {
	try, cancel := context.WithTimeout(ctx, clusterlock.RenewEvery)
	defer cancel()
	now, err := s.current(try, r)
	if err == nil && now.renewalIsDue() {
		now, err = s.put(try, now)
	}
	switch {
	case err == nil || errors.Is(err, ErrLost):
		return now, err
	case r.Shared && time.Now().After(r.Until) && !errors.Is(err, provider.ErrConflict): // another client may hold it by now
		return r, fmt.Errorf("%w: %w", lostError(r.Name, "it expired, because renewing it failed"), err)
	}
	return r, nil
}
