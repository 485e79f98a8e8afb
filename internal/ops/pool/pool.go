package pool

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/provider"
)

const (
	// DefaultSize is the default maximum number of clusters in a pool.
	DefaultSize = 2
	// PauseAfter is how long a private pool's cluster is idle before it is paused.
	PauseAfter = 30 * time.Second
	// DefaultIdle is how long a cluster is idle before the next pool operation deletes it.
	DefaultIdle = time.Hour

	pollInterval = 200 * time.Millisecond
)

// Pools manages the pools of one provider for one client, which is a host and a cache directory.
type Pools struct {
	store    store
	files    leaseFiles
	clusters clusters
	reporter status.Reporter
	// warned is true once the user knows that no background process can start.
	warned atomic.Bool
}

// Open returns the pools of env. It does not create anything.
func Open(ctx context.Context, env *cluster.Env) (*Pools, error) {
	records := env.Provider.Abilities().Records
	if records == nil {
		return nil, provider.Unable("this provider does not support pools")
	}
	self, err := clusterlock.ThisProcess()
	if err != nil {
		return nil, err
	}
	cache, err := filepath.Abs(env.CacheDir)
	if err != nil {
		return nil, fmt.Errorf("locating the cache directory: %w", err)
	}
	client, err := clientOf(ctx, env, cache)
	if err != nil {
		return nil, err
	}
	me := identity{client: client, process: self, user: clusterlock.UserAtHost(), runs: clusterlock.Creator.Runs}
	return newPools(records, me, filepath.Join(cache, "pool", client), &engine{env: env, cache: cache, client: client}, env.Reporter), nil
}

func newPools(records provider.Records, me identity, dir string, c clusters, reporter status.Reporter) *Pools {
	files := leaseFiles{dir: filepath.Join(dir, "leases")}
	return &Pools{
		store: store{records: records, me: me, former: formerStore{dir: dir, files: files}},
		files: files, clusters: c, reporter: reporter,
	}
}

// clientOf returns a hash of the host name, cache directory and provider endpoint.
func clientOf(ctx context.Context, env *cluster.Env, cache string) (string, error) {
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

// A pool's name becomes part of host names and namespaces, which have at most 63 characters.
var namePattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,28}[a-z0-9])?$`)

// CheckName returns an error if name is not a valid name of a pool.
func CheckName(name string) error {
	if namePattern.MatchString(name) {
		return nil
	}
	return &cluster.InputError{Err: fmt.Errorf(
		`invalid pool name %q: must consist of at most 30 lowercase letters, digits and "-", and start and end with a letter or digit`, name)}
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
	// resetting is reserved too. Info reports it as Idle, as releases have done, and sets Resetting.
	resetting State = "resetting"
)

// Info describes a cluster in a pool.
type Info struct {
	Name string `json:"name"`
	Pool string `json:"pool"`
	// Shared is true if the pool has a name.
	Shared bool  `json:"shared,omitempty"`
	State  State `json:"state"`
	// Clean is true if the cluster has been reset since its last lease.
	Clean     bool `json:"clean"`
	Resetting bool `json:"resetting,omitempty"`
	// Since is when the cluster was last leased or released.
	Since time.Time `json:"since"`
	// PID is the process that holds the cluster, if any, and User is its USER@HOST.
	PID  int    `json:"pid,omitempty"`
	User string `json:"user,omitempty"`
	// Lease identifies the lease of a leased cluster.
	Lease string `json:"lease,omitempty"`
	// Kubeconfig is the path of a leased cluster's kubeconfig, if this client has leased it.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Evidence is the directory that gets the diff and logs if the lease's test fails.
	Evidence string `json:"evidence,omitempty"`
}

func (p *Pools) describe(r record) Info {
	info := Info{Name: r.Name, Pool: r.Pool, Shared: r.Shared, State: r.State, Clean: r.Clean, Since: r.Since, Evidence: p.files.of(r).Evidence}
	if r.State == resetting {
		info.State, info.Resetting = Idle, true
		return info
	}
	info.PID, info.User = r.holder().PID, r.User
	if r.State == Leased {
		info.Lease = r.Claim
		info.Kubeconfig = p.kubeconfigOf(r)
	}
	return info
}

func (p *Pools) kubeconfigOf(r record) string {
	switch {
	case r.former != nil:
		return p.store.former.kubeconfig(r.Name, r.Claim)
	case r.Client == p.store.me.client:
		return p.files.kubeconfig(r.Name, r.Claim)
	}
	return ""
}
