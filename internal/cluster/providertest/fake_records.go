package providertest

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/provider"
)

// fakeRecords implements provider.Records.
type fakeRecords struct{ p *Provider }

func (s fakeRecords) Records(ctx context.Context) ([]provider.Record, error) {
	if err := s.p.begin(ctx, "Records", ""); err != nil {
		return nil, err
	}
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.p.records), func(a, b provider.Record) int { return cmp.Compare(a.Name, b.Name) }), nil
}

func (s fakeRecords) PutRecord(ctx context.Context, r provider.Record) (string, error) {
	if err := s.p.begin(ctx, "PutRecord", r.Name); err != nil {
		return "", err
	}
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	if s.p.records[r.Name].Version != r.Version {
		return "", provider.ErrConflict
	}
	r.Version = s.p.nextID("version")
	s.p.records[r.Name] = r
	return r.Version, nil
}

func (s fakeRecords) RemoveRecord(ctx context.Context, r provider.Record) error {
	if err := s.p.begin(ctx, "RemoveRecord", r.Name); err != nil {
		return err
	}
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	if s.p.records[r.Name].Version == r.Version {
		delete(s.p.records, r.Name)
	}
	return nil
}
