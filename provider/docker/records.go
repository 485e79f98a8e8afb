package docker

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/volume"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
)

// Labels of the volumes that hold records.
const (
	recordLabel        = "io.kluster.record"
	recordVersionLabel = "io.kluster.record.version" // NUMBER.RANDOM
	recordDataLabel    = "io.kluster.record.data"
)

// records implements provider.Records. Nothing in an engine can be updated atomically, so each
// version of a record is an empty volume with the next number in its name. Of all clients that create
// that volume, only the first sets its labels. The version with the highest number is the record.
type records struct{ p *Provider }

func numberOf(version string) int {
	text, _, _ := strings.Cut(version, ".")
	number, _ := strconv.Atoi(text) // a new record has the number 0
	return number
}

func recordVolume(r provider.Record) string {
	return fmt.Sprintf("kluster-record-%s.%d", r.Name, numberOf(r.Version))
}

// versions returns the stored versions of a record, or of all records if name is empty, oldest first.
func (s records) versions(ctx context.Context, name string) ([]provider.Record, error) {
	volumes, err := s.p.Volumes(ctx, provider.Selector{recordLabel: name})
	all := xslices.Map(volumes, func(v provider.Volume) provider.Record {
		return provider.Record{Name: v.Labels[recordLabel], Version: v.Labels[recordVersionLabel], Data: v.Labels[recordDataLabel]}
	})
	slices.SortFunc(all, func(a, b provider.Record) int { return cmp.Compare(numberOf(a.Version), numberOf(b.Version)) })
	return all, err
}

// Records implements provider.Records. It lists twice, because a listing is not atomic: during a
// write, it can miss both the old version and the new one.
func (s records) Records(ctx context.Context) ([]provider.Record, error) {
	latest := map[string]provider.Record{}
	for range 2 {
		all, err := s.versions(ctx, "")
		if err != nil {
			return nil, err
		}
		for _, r := range all {
			latest[r.Name] = r
		}
	}
	return slices.SortedFunc(maps.Values(latest), func(a, b provider.Record) int { return cmp.Compare(a.Name, b.Name) }), nil
}

// PutRecord implements provider.Records.
func (s records) PutRecord(ctx context.Context, r provider.Record) (string, error) {
	next := r
	next.Version = fmt.Sprintf("%d.%s", numberOf(r.Version)+1, rand.Text())
	if err := s.create(ctx, next); err != nil {
		return "", err
	}
	// The number may have been free only because later writes have removed its volume.
	all, err := s.versions(ctx, r.Name)
	if err != nil {
		return "", err
	}
	if len(all) == 0 || all[len(all)-1].Version != next.Version {
		return "", provider.ErrConflict
	}
	older := all[:len(all)-1]
	if r.Version != "" && !hasVersion(older, r.Version) { // the record was removed
		return "", cmp.Or(s.remove(ctx, next), provider.ErrConflict)
	}
	_ = s.remove(ctx, older...) // the write has succeeded, and the next one removes what is left
	return next.Version, nil
}

func (s records) create(ctx context.Context, r provider.Record) error {
	labels := map[string]string{recordLabel: r.Name, recordVersionLabel: r.Version, recordDataLabel: r.Data}
	options := volume.CreateOptions{Name: recordVolume(r), Labels: labels}
	var created volume.Volume
	err := wait.Backoff{Tries: 9, First: 10 * time.Millisecond, Longest: 2 * time.Second}.Retry(ctx, func() (err error) {
		created, err = s.p.api.VolumeCreate(ctx, options)
		if errdefs.IsInternal(err) { // Podman fails while another client is creating or removing the same volume
			return err
		}
		return wait.Permanent(err)
	})
	switch {
	case err != nil:
		return fmt.Errorf("creating volume %s: %w", recordVolume(r), explain(err))
	case created.Labels[recordVersionLabel] != r.Version:
		return provider.ErrConflict
	}
	return nil
}

// RemoveRecord implements provider.Records.
func (s records) RemoveRecord(ctx context.Context, r provider.Record) error {
	all, err := s.versions(ctx, r.Name)
	if err != nil || len(all) == 0 || all[len(all)-1].Version != r.Version {
		return err
	}
	return s.remove(ctx, all...)
}

// remove removes versions in order, so that an interruption never revives an old one.
func (s records) remove(ctx context.Context, versions ...provider.Record) error {
	for _, r := range versions {
		if err := s.p.RemoveUnused(ctx, recordVolume(r)); err != nil {
			return err
		}
	}
	return nil
}

func hasVersion(all []provider.Record, version string) bool {
	return slices.ContainsFunc(all, func(r provider.Record) bool { return r.Version == version })
}
