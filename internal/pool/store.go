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
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
)

const (
	recordVersion    = 1
	recordSuffix     = ".json"
	kubeconfigSuffix = ".kubeconfig"
)

// record is the state of one pooled cluster, stored as a JSON file. For compatibility, fields may
// be added but never changed.
type record struct {
	Version int    `json:"version"`
	Name    string `json:"name"`
	Pool    string `json:"pool"`
	// Family is a hash of the cluster configuration only. The Pool field's hash also covers the images
	// and files that the configuration refers to.
	Family string `json:"family,omitempty"`
	// Base is like the Pool field's hash, but omits the content of the prepared images. Images has a
	// digest of that content for each entry of prepare.images.
	Base   string            `json:"base,omitempty"`
	Images map[string]string `json:"images,omitempty"`
	// Creation is a unique ID that distinguishes the cluster from others of the same name. It is saved
	// before the cluster is created, so that the pool also recognizes a half-created cluster.
	Creation string `json:"creation"`
	// Complete is true if the cluster is reusable: it was fully created and is not being deleted.
	Complete bool      `json:"complete"`
	State    State     `json:"state"`
	Since    time.Time `json:"since"`
	// Clean is true if a reset has succeeded since the last lease. Problem says why it has failed.
	Clean   bool   `json:"clean,omitempty"`
	Problem string `json:"problem,omitempty"`
	// Kubeconfig is read along with that reset, so that the next lease need not.
	Kubeconfig []byte `json:"kubeconfig,omitempty"`
	// Evidence is the directory for the diff and logs of the last lease. It stays set if the holder
	// exits without a release, until they are saved.
	Evidence string `json:"evidence,omitempty"`
	// Holder identifies the process that has reserved the cluster (see cluster.Creator). Claim is a
	// random ID for that reservation. Both are empty if the cluster is free.
	Holder string `json:"holder,omitempty"`
	Claim  string `json:"claim,omitempty"`
}

func (r record) free() bool { return r.Holder == "" }

func (r record) holder() clusterlock.Creator {
	c, _ := clusterlock.ParseCreator(r.Holder) // an unparsable holder is treated as a dead process
	return c
}

// heldBy returns a copy of r that is reserved for the given process, with a new reservation ID.
func (r record) heldBy(holder clusterlock.Creator, state State) record {
	r.Holder, r.Claim, r.State = holder.String(), rand.Text(), state
	return r
}

// freed returns a copy of r that no process holds. If this ends a lease, the idle timer restarts.
func (r record) freed(state State) record {
	if r.State == Leased {
		r.Since = time.Now()
	}
	r.Holder, r.Claim, r.State = "", "", state
	return r
}

// store is the directory with each pooled cluster's lease record and kubeconfig.
type store struct {
	dir  string
	self clusterlock.Creator
}

func (s store) file(name string) string { return filepath.Join(s.dir, name+recordSuffix) }

// kubeconfig returns the path of a lease's kubeconfig. The path is unique to the lease, so that a
// process cannot keep using it after the cluster is leased to someone else.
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

// locked takes the store's file lock and passes all lease records to the callback. The callback
// blocks other processes, so it must not wait for a cluster.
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

// load reads all lease records, and marks a cluster as idle if the process holding it has died.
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
		if err != nil { // skip the file: a newer kluster may have written it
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
		err = fmt.Errorf("invalid lease file: want format version %d, a matching cluster name and a creation ID", recordVersion)
	}
	return r, err
}

// alive reports whether a process is running. A process in another PID namespace cannot be checked,
// so it is assumed to be running.
func (s store) alive(holder clusterlock.Creator) bool {
	if holder.Boot != s.self.Boot {
		return false
	}
	if holder.PIDNamespace != s.self.PIDNamespace {
		return true
	}
	started, err := host.Started(holder.PID)
	return err == nil && started == holder.Started
}

// save writes a lease record. If the cluster is not leased, save also deletes its kubeconfig.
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

// exists reports whether the named cluster has a lease record file, even an unreadable one.
func (s store) exists(name string) bool {
	_, err := os.Lstat(s.file(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// errClaimLost means that a cluster was released, possibly by another process.
var errClaimLost = errors.New("the lease has ended")

// whileHeld runs the callback under the store's lock. It fails if r's cluster was already released.
// It ignores the cancellation of ctx, so that an interrupted command can still save its result.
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

// update replaces the lease record r with next. It fails if the cluster was already released.
func (s store) update(ctx context.Context, r, next record) error {
	return s.whileHeld(ctx, r, func() error { return s.save(next) })
}

// forget deletes the lease record r. It fails if the cluster was already released.
func (s store) forget(ctx context.Context, r record) error {
	return s.whileHeld(ctx, r, func() error { return s.remove(r.Name) })
}

func writeFile(path string, data []byte) error {
	return host.WriteAtomic(path, 0o600, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}
