package pool

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
)

const (
	recordVersion    = 1
	recordSuffix     = ".json"
	kubeconfigSuffix = ".kubeconfig"
)

// record is the lease record of one cluster. It is a stored format: fields may be added but never
// changed.
type record struct {
	Version int    `json:"version"`
	Name    string `json:"name"`
	Pool    string `json:"pool"`
	// Family is shared by the pools whose configurations differ only in the content of their inputs.
	Family string `json:"family,omitempty"`
	// Creation is the cluster's creation ID, which distinguishes it from another cluster of the same
	// name. It is recorded before the cluster is created, in case that process is killed.
	Creation string `json:"creation"`
	// Complete is true from the end of the create until the start of the delete.
	Complete bool      `json:"complete"`
	State    State     `json:"state"`
	Since    time.Time `json:"since"`
	// Holder is a cluster.Creator. Claim distinguishes the leases of one holder. Both are empty if
	// the cluster is free.
	Holder string `json:"holder,omitempty"`
	Claim  string `json:"claim,omitempty"`
}

func (r record) free() bool { return r.Holder == "" }

func (r record) holder() cluster.Creator {
	c, _ := cluster.ParseCreator(r.Holder) // the zero value counts as a dead process
	return c
}

// heldBy returns r with a new claim.
func (r record) heldBy(holder cluster.Creator, state State) record {
	r.Holder, r.Claim, r.State = holder.String(), rand.Text(), state
	return r
}

// freed returns r without its claim. Pausing or deleting a cluster does not restart its idle time.
func (r record) freed(state State) record {
	if r.State == Leased {
		r.Since = time.Now()
	}
	r.Holder, r.Claim, r.State = "", "", state
	return r
}

// store is the directory that holds the records and the kubeconfigs of leased clusters.
type store struct {
	dir  string
	self cluster.Creator
}

func (s store) file(name string) string { return filepath.Join(s.dir, name+recordSuffix) }

// kubeconfig returns a different path for each lease, so that a former holder fails instead of
// changing the next holder's cluster.
func (s store) kubeconfig(r record) string {
	return filepath.Join(s.dir, r.Name+"."+r.Claim+kubeconfigSuffix)
}

func (s store) removeKubeconfigs(name string) {
	files, _ := fs.Glob(os.DirFS(s.dir), name+"*"+kubeconfigSuffix)
	for _, file := range files {
		if strings.HasPrefix(file, name+".") {
			os.Remove(filepath.Join(s.dir, file))
		}
	}
}

// tryLock takes the named lock, or returns host.ErrLocked.
func (s store) tryLock(name string) (unlock func(), err error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the pool directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(s.dir, name+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("locking the pool: %w", err)
	}
	if err := (host.Lock{}).Take(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("locking %s: %w", f.Name(), err)
	}
	return func() { f.Close() }, nil
}

// locked calls do with all records while it holds their lock. do must not wait for a cluster.
func (s store) locked(ctx context.Context, do func([]record) error) error {
	unlock, err := s.tryLock("records")
	for errors.Is(err, host.ErrLocked) {
		if !wait.For(ctx, pollInterval/10) {
			return context.Cause(ctx)
		}
		unlock, err = s.tryLock("records")
	}
	if err != nil {
		return err
	}
	defer unlock()
	records, err := s.load()
	if err != nil {
		return err
	}
	return do(records)
}

// all returns all records, sorted by name.
func (s store) all(ctx context.Context) (records []record, err error) {
	err = s.locked(ctx, func(all []record) error { records = all; return nil })
	return records, err
}

// load reads the records, and frees those whose holder has died.
func (s store) load() ([]record, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("reading the lease records: %w", err)
	}
	var records []record
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), recordSuffix)
		if !ok {
			continue
		}
		r, err := s.read(name)
		if err != nil { // it may belong to a newer release, whose clusters must be left alone
			slog.Debug("ignoring a lease record", "file", s.file(name), "error", err)
			continue
		}
		if !r.free() && !s.alive(r.holder()) {
			r = r.freed(Idle)
			if err := s.save(r); err != nil {
				return nil, err
			}
		}
		records = append(records, r)
	}
	return records, nil
}

func (s store) read(name string) (r record, err error) {
	data, err := os.ReadFile(s.file(name))
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err == nil && (r.Version != recordVersion || r.Name != name || r.Creation == "") {
		err = fmt.Errorf("not a lease record of version %d", recordVersion)
	}
	return r, err
}

// alive reports whether a holder is running. A process in another PID namespace cannot be checked,
// so it counts as alive.
func (s store) alive(holder cluster.Creator) bool {
	if holder.Boot != s.self.Boot {
		return false
	}
	if holder.PIDNamespace != s.self.PIDNamespace {
		return true
	}
	started, err := host.Started(holder.PID)
	return err == nil && started == holder.Started
}

// save writes a record. The kubeconfig ends with the lease.
func (s store) save(r record) error {
	if r.State != Leased {
		s.removeKubeconfigs(r.Name)
	}
	return writeFile(s.file(r.Name), encode.Indented(r))
}

func (s store) remove(name string) error {
	s.removeKubeconfigs(name)
	if err := os.Remove(s.file(name)); err != nil {
		return fmt.Errorf("removing the lease record: %w", err)
	}
	return nil
}

// exists reports whether a name has a record, even one that this release cannot read.
func (s store) exists(name string) bool {
	_, err := os.Lstat(s.file(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// errClaimLost means that a cluster was released, possibly by another process.
var errClaimLost = errors.New("the lease has ended")

// whileHeld calls do under the lock if r's claim is still current. It ignores the cancellation of
// ctx, because an interrupted operation must still record its outcome.
func (s store) whileHeld(ctx context.Context, r record, do func() error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	return s.locked(ctx, func(records []record) error {
		for _, now := range records {
			if now.Claim == r.Claim {
				return do()
			}
		}
		return fmt.Errorf("cluster %q: %w", r.Name, errClaimLost)
	})
}

// update replaces the record whose claim r has.
func (s store) update(ctx context.Context, r, next record) error {
	return s.whileHeld(ctx, r, func() error { return s.save(next) })
}

// forget removes the record whose claim r has.
func (s store) forget(ctx context.Context, r record) error {
	return s.whileHeld(ctx, r, func() error { return s.remove(r.Name) })
}

func writeFile(path string, data []byte) error {
	return host.WriteAtomic(path, 0o600, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}
