package pool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"github.com/kluster-project/kluster/provider"
)

// formerStore holds the records of format version 1, which are files in the cache directory. The first
// write of such a record moves it to the provider. Older releases then find a cluster without a
// record, which they never touch.
type formerStore struct {
	dir   string
	files leaseFiles
}

// formerRecord is a record of format version 1.
type formerRecord struct {
	Version                                               int
	Name, Pool, Family, Base, Creation, Problem, Evidence string
	Images                                                map[string]string
	Complete, Clean                                       bool
	State                                                 State
	Since                                                 time.Time
	Holder, Claim                                         string

	text []byte
}

// formerWorkTime is how long an older release may take for a reset or a pause. It renews nothing.
const formerWorkTime = 10 * time.Minute

func (s formerStore) file(name string) string { return filepath.Join(s.dir, name+".json") }

func (s formerStore) kubeconfig(name, claim string) string {
	return filepath.Join(s.dir, name+"."+claim+kubeconfigSuffix)
}

// addTo adds the records in the files to those of the provider.
func (s formerStore) addTo(all []record, me identity) []record {
	files, _ := fs.Glob(os.DirFS(s.dir), "*.json") // the pattern is valid
	for _, file := range files {
		r, err := s.read(filepath.Join(s.dir, file), me)
		if err != nil {
			slog.Debug("ignoring a lease record", "file", file, "error", err)
			continue
		}
		switch i := slices.IndexFunc(all, func(stored record) bool { return stored.Name == r.Name }); {
		case i < 0:
			all = append(all, r)
		case all[i].Creation == r.Creation: // takeOver has not finished
			r.stored = all[i].stored
			all[i] = r
		}
	}
	return all
}

func (s formerStore) read(file string, me identity) (record, error) {
	info, err := os.Stat(file)
	if err != nil {
		return record{}, err
	}
	old := &formerRecord{}
	if old.text, err = os.ReadFile(file); err != nil {
		return record{}, err
	}
	if err := json.Unmarshal(old.text, old); err != nil {
		return record{}, err
	}
	if old.Version != 1 || s.file(old.Name) != file || old.Creation == "" {
		return record{}, errors.New("want format version 1, a matching cluster name and a creation ID")
	}
	r := record{
		Version: recordVersion, Name: old.Name, Pool: old.Pool, Client: me.client, Lease: old.Creation, source: source{Family: old.Family},
		Creation: old.Creation, Complete: old.Complete, State: old.State, Since: old.Since, Clean: old.Clean, Problem: old.Problem, former: old,
	}
	if old.Holder == "" {
		return r, nil
	}
	r.reservation = reservation{Holder: old.Holder, User: me.user, Claim: old.Claim, Until: info.ModTime().Add(formerWorkTime)}
	switch {
	case r.holder().Boot != me.process.Boot:
		r.Until = info.ModTime()
	case r.State == Leased && !me.sees(r.reservation): // a test can take any time
		r.Until = time.Now().Add(formerWorkTime)
	}
	if r.State == Leased && me.isValid(r.reservation) {
		old.Evidence = "" // its test has not failed
	}
	return r, nil
}

// takeOver calls write and removes old's file, under the lock that older releases take.
func (s formerStore) takeOver(ctx context.Context, old *formerRecord, write func() error) error {
	lock := flock.New(filepath.Join(s.dir, "records.lock"))
	if _, err := lock.TryLockContext(ctx, pollInterval/10); err != nil {
		return fmt.Errorf("locking the pool: %w", err)
	}
	defer lock.Close()
	if now, _ := os.ReadFile(s.file(old.Name)); !bytes.Equal(now, old.text) {
		return provider.ErrConflict
	}
	if old.Evidence != "" {
		if err := s.files.save(leaseFile{Name: old.Name, ID: old.Creation, Evidence: old.Evidence}); err != nil {
			return err
		}
	}
	if err := write(); err != nil {
		return err
	}
	os.Remove(s.kubeconfig(old.Name, old.Claim))
	return os.Remove(s.file(old.Name))
}

// formerKey is a poolKey as format version 1 has it. It depends on paths and on the client.
type formerKey struct {
	pool, base string
	images     []string
}

// adopt makes a record of format version 1 a member of the request's pool, if its cluster fits.
func (q *request) adopt(r record) record {
	old, want := r.former, q.key.former
	if old == nil || q.isShared() || old.Pool != want.pool && old.Base != want.base {
		return r
	}
	r.Pool, r.source = q.pool, q.source
	r.Images = slices.Clone(r.Images)
	for i, image := range q.Config.Prepare.Images {
		if old.Pool != want.pool && old.Images[image] != want.images[i] {
			r.Images[i] = "outdated"
		}
	}
	return r
}

// withCurrentDigests translates the digests that an older release recorded for the requested images.
func (q *request) withCurrentDigests(r record) record {
	if r.Key != q.source.Key {
		return r
	}
	r.Images = slices.Clone(r.Images)
	for i := range min(len(r.Images), len(q.key.imagesByID)) {
		if r.Images[i] == q.key.imagesByID[i] {
			r.Images[i] = q.key.images[i]
		}
	}
	return r
}
