// Package pool leases clean clusters to tests. Clusters with the same configuration form a pool of
// bounded size, and are reset when their leases end.
//
// There is no daemon. Each cluster has a JSON file (its lease record) in the cache directory,
// guarded by a file lock. A process must reserve the cluster in that file before using it. A
// background process resets and pauses clusters, and exits when none is left to look after.
package pool

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
)

const (
	// DefaultSize is the default maximum number of clusters in a pool.
	DefaultSize = 2
	// PauseAfter is how long a cluster is idle before it is paused.
	PauseAfter = 30 * time.Second
	// ExpireAfter is how long a cluster is idle before the next pool operation deletes it.
	ExpireAfter = time.Hour

	pollInterval = 50 * time.Millisecond
)

// Pools manages all pools of one host, cache directory and container engine.
type Pools struct {
	store    store
	clusters clusters
	reporter status.Reporter
}

// Open returns the pools of env. It does not create any files.
func Open(ctx context.Context, env *cluster.Env) (*Pools, error) {
	self, err := clusterlock.ThisProcess()
	if err != nil {
		return nil, err
	}
	cache, err := filepath.Abs(env.CacheDir)
	if err != nil {
		return nil, fmt.Errorf("locating the cache directory: %w", err)
	}
	scope, err := scopeOf(ctx, env, cache)
	if err != nil {
		return nil, err
	}
	return &Pools{
		store:    store{dir: filepath.Join(cache, "pool", scope), self: self},
		clusters: &engine{env: env, cache: cache, scope: scope},
		reporter: env.Reporter,
	}, nil
}

// scopeOf returns a hash of the host name, cache directory and provider endpoint. Each combination
// gets separate pools, because one host cannot check if a lease holder on another is alive.
func scopeOf(ctx context.Context, env *cluster.Env, cache string) (string, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("reading the host name: %w", err)
	}
	if h := env.HostCluster(); h != nil {
		return hash(hostname, cache, h.Name()), nil
	}
	h, err := env.Provider.Host(ctx)
	return hash(hostname, cache, h.Endpoint), err
}

// State is the state of a cluster in a pool.
type State string

// A cluster that is Leased, Pausing or Deleting is reserved by one process.
const (
	Leased   State = "leased"
	Idle     State = "idle"
	Pausing  State = "pausing"
	Paused   State = "paused"
	Deleting State = "deleting"
	// resetting is reserved too, but Info reports it as Idle.
	resetting State = "resetting"
)

// Info describes a cluster in a pool.
type Info struct {
	Name  string `json:"name"`
	Pool  string `json:"pool"`
	State State  `json:"state"`
	// Clean is true if the cluster has been reset since its last lease.
	Clean bool `json:"clean"`
	// Since is when the cluster was last leased or released.
	Since time.Time `json:"since"`
	// PID is the process that holds the cluster, if any.
	PID int `json:"pid,omitempty"`
	// Kubeconfig is the path of a leased cluster's kubeconfig.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Evidence is the directory that gets the diff and logs if the lease's test fails.
	Evidence string `json:"evidence,omitempty"`
}

func (p *Pools) describe(r record) Info {
	info := Info{Name: r.Name, Pool: r.Pool, State: r.State, Clean: r.Clean, Since: r.Since, PID: r.holder().PID, Evidence: r.Evidence}
	switch r.State {
	case Leased:
		info.Kubeconfig = p.store.kubeconfig(r)
	case resetting:
		info.State, info.PID = Idle, 0
	}
	return info
}
