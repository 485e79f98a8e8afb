package kluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/pool"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// ErrNotFound indicates that a cluster, node or snapshot does not exist. Test for it with
// [errors.Is].
var ErrNotFound = errors.New("not found")

// ErrWorkloads indicates that an operation has done its work, but has broken a workload or failed your check.
// ErrNotReady indicates that it has left the cluster not ready. In both cases, the cluster is kept.
var (
	ErrWorkloads = outcome.ErrWorkloads
	ErrNotReady  = outcome.ErrNotReady
)

// Options configures [Connect]. The zero value uses the same defaults as the kluster command.
type Options struct {
	// Program is the path to the kluster binary. By default it is looked up in PATH.
	Program string
	// CacheDir is the directory that caches node image build outputs. It defaults to $KLUSTER_CACHE
	// or, if that is unset, "kluster" in the user's cache directory.
	CacheDir string
	// Log, if not nil, receives progress messages for long operations, one line per step.
	Log io.Writer
	// Provider is "docker", "podman" or "kubernetes". The kubernetes provider runs nodes as pods in an existing
	// cluster, and HostContext is that cluster's kubeconfig context. Both fields have the same
	// defaults as the corresponding command-line flags.
	Provider, HostContext string
}

// Engine is a connection to a container engine. It creates and manages clusters.
type Engine struct {
	env *cluster.Env
	log io.Writer
}

// Connect connects to the container engine selected by DOCKER_HOST or the current Docker context. On
// a host without Docker, it connects to Podman.
func Connect(ctx context.Context, opt Options) (*Engine, error) {
	if opt.Log == nil {
		opt.Log = io.Discard
	}
	reporter := status.New(status.Options{Out: opt.Log})
	p, err := setup.Target{Provider: opt.Provider, HostContext: opt.HostContext}.Connect(ctx, reporter, setup.Connect)
	if err != nil {
		return nil, err
	}
	if opt.Program == "" {
		if opt.Program, err = setup.Binary(); err != nil {
			return nil, err
		}
	}
	if opt.CacheDir == "" {
		if opt.CacheDir, err = setup.CacheDir(); err != nil {
			return nil, err
		}
	}
	e := &Engine{log: opt.Log, env: cluster.New(p, cluster.Options{
		LookupEnv: os.LookupEnv,
		Reporter:  reporter, CacheDir: opt.CacheDir, Images: setup.Images(), Binary: opt.Program,
	})}
	undoOverdue(ctx, func(ctx context.Context) error { return cleanup.Sweep(ctx, e.env) }, e.log)
	return e, nil
}

// undoOverdue reverts expired faults, in case the background process that should revert them has
// died. Every CLI command does the same. Errors are only logged, because the faults may belong to
// an unrelated cluster.
func undoOverdue(ctx context.Context, undo func(context.Context) error, log io.Writer) {
	ctx, cancel := context.WithTimeoutCause(ctx, faultspec.OverdueTimeout, fmt.Errorf("timed out after %v", faultspec.OverdueTimeout))
	defer cancel()
	err := undo(ctx)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		fmt.Fprintln(log, "undoing overdue faults:", err)
	}
}

// CreateOptions describes the cluster to create. All fields are optional; the zero value creates a
// single-node cluster named "kluster".
type CreateOptions struct {
	// Config is a cluster configuration, and ConfigFile is the path to a configuration file. At
	// most one may be set. The fields below override the configuration.
	Config     *v1alpha1.Cluster
	ConfigFile string

	Name string
	// Nodes is the total number of nodes; a cluster of three or more gets three control planes.
	// Alternatively, set ControlPlanes and Workers to give the count per role.
	Nodes, ControlPlanes, Workers int
	// Image is a node image, which is pulled if the container engine lacks it. If it is empty, Create
	// uses the image for KubernetesVersion and builds that image if necessary.
	Image, KubernetesVersion string
	// Runtime and OCIRuntime select the container runtime and OCI runtime for all nodes. They may
	// have versions, as in "containerd@1.7" and "runc@1.2".
	Runtime, OCIRuntime string
	// Ephemeral reduces disk writes at the cost of durability: the cluster does not survive a power
	// failure.
	Ephemeral bool
	// KubeadmDefaults disables kluster's tuning; see docs/differences.md.
	KubeadmDefaults bool
	Addons          []string
	// Network names a network of the container engine to share with other clusters.
	Network string

	// From is a snapshot to restore: a name, a file or REGISTRY/REPOSITORY:TAG. Create uses the
	// snapshot's configuration unless Config or ConfigFile is set, and waits for the restored pods. An
	// encrypted file requires Identity (the path to an age identity file) or Passphrase. If NewCA is
	// set, the cluster gets new CAs instead of the snapshot's.
	From, Identity, Passphrase string
	NewCA                      bool

	// Kubeconfig is a kubeconfig file to merge the cluster's context into. If it is empty, no file
	// is written; use [Cluster.Kubeconfig] instead.
	Kubeconfig string
	// Retain keeps the cluster for debugging if Create fails.
	Retain bool
	// Timeout limits the time from starting the nodes until the cluster is ready. It excludes image
	// builds and defaults to five minutes.
	Timeout time.Duration
}

// defaultTimeout applies to creating a cluster and to adding or removing nodes.
const defaultTimeout = 5 * time.Minute

// Create creates a cluster and waits until all nodes are Ready and DNS resolves from a pod. If it
// fails or ctx is canceled, it removes the partial cluster unless opt.Retain is set. With
// [ErrWorkloads] or [ErrNotReady], it keeps the cluster and returns it too.
func (e *Engine) Create(ctx context.Context, opt CreateOptions) (*Cluster, error) {
	var from *snapshotfmt.Snapshot
	if opt.From != "" {
		var err error
		if from, err = snapshot.Open(ctx, e.env, opt.From, keysOf(opt.Identity, opt.Passphrase)); err != nil {
			return nil, markNotFound(err)
		}
		defer from.Close()
		opt.KubernetesVersion = cmp.Or(opt.KubernetesVersion, from.Content.Kubernetes)
	}
	cfg, err := opt.resolve(ctx, e.env, from)
	if err != nil {
		return nil, err
	}
	e.printNotes(cfg)
	created, err := create.Run(ctx, e.env, create.Options{
		Config: cfg, Wait: cmp.Or(opt.Timeout, defaultTimeout), Retain: opt.Retain, Kubeconfig: opt.Kubeconfig, NoKubeconfig: opt.Kubeconfig == "",
		From: from, NewCA: opt.NewCA, KeepUnready: true,
	})
	if err != nil {
		return nil, err
	}
	c := &Cluster{engine: e, name: cfg.Name}
	return c, c.conclude("created the cluster", created.Outcome, nil)
}

func (e *Engine) printNotes(cfg *clusterconfig.Cluster) {
	for _, note := range cfg.Notes {
		e.env.Reporter.Note("%s", note)
	}
}

// resolve returns the validated cluster configuration, or all validation errors together.
func (o CreateOptions) resolve(ctx context.Context, env *cluster.Env, from *snapshotfmt.Snapshot) (*clusterconfig.Cluster, error) {
	options, err := setup.Config()
	if err != nil {
		return nil, err
	}
	options.LookupVersion = kubeversion.Upstream(ctx, setup.Proxies(func(context.Context) (provider.Provider, error) { return env.Provider, nil }))
	options.IsNodeImage = func(ref string) (bool, error) { return nodeimages.IsNodeImage(ctx, env, ref) }
	options.IsEngineOverTCP = func() bool {
		access, _ := env.Provider.Access(ctx) // the create reports the error
		return access.IsOverTCP()
	}
	flags := clusterconfig.Flags{
		Name: o.Name, Image: o.Image, KubernetesVersion: o.KubernetesVersion, Runtime: o.Runtime, OCIRuntime: o.OCIRuntime,
		Nodes: ptrIfSet(o.Nodes), ControlPlanes: ptrIfSet(o.ControlPlanes), Workers: ptrIfSet(o.Workers),
		Fields: v1alpha1.Cluster{Ephemeral: ptrIfSet(o.Ephemeral), KubeadmDefaults: ptrIfSet(o.KubeadmDefaults)}, Addons: o.Addons,
	}
	flags.Fields.Networking.Network = o.Network
	switch {
	case o.Config != nil && o.ConfigFile != "":
		return nil, errors.New("only one of Config and ConfigFile may be set")
	case o.ConfigFile != "":
		return clusterconfig.Load(o.ConfigFile, strings.NewReader(""), flags, options)
	case o.Config == nil && from != nil:
		return from.Setup.Config.Resolve(flags, options)
	case o.Config == nil:
		return clusterconfig.FromFlags(flags, options)
	}
	config := *o.Config
	config.APIVersion, config.Kind = v1alpha1.APIVersion, v1alpha1.Kind
	text, err := yaml.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("encoding the configuration: %w", err)
	}
	return clusterconfig.Parse("Config", text, flags, options)
}

func ptrIfSet[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// Open returns a handle to an existing cluster, or [ErrNotFound] if the cluster does not exist.
func (e *Engine) Open(ctx context.Context, name string) (*Cluster, error) {
	infos, err := cluster.Nodes(ctx, e.env, name)
	if err != nil {
		return nil, markNotFound(err)
	}
	if len(infos) == 0 { // happens only if name is empty and no clusters exist
		return nil, ErrNotFound
	}
	return &Cluster{engine: e, name: name}, nil
}

// Clusters returns the names of all clusters.
func (e *Engine) Clusters(ctx context.Context) ([]string, error) {
	infos, err := clusterstate.List(ctx, e.env)
	names := make([]string, 0, len(infos))
	for _, i := range infos {
		names = append(names, i.Name)
	}
	return names, err
}

// Delete removes a cluster, even a partially created one, along with its kubeconfig entries. It
// returns nil if the cluster does not exist, and [ErrNotFound] if name is empty. It refuses a cluster
// that another process has leased from a pool.
func (e *Engine) Delete(ctx context.Context, name string) error {
	_, err := pool.DeleteCluster(ctx, e.env, name, "", false)
	return markNotFound(err)
}

// markNotFound makes internal not-found errors match ErrNotFound.
func markNotFound(err error) error {
	if _, ok := errors.AsType[*cluster.NotFoundError](err); ok || errors.Is(err, snapshot.ErrNotStored) {
		return &notFoundError{err}
	}
	return err
}

type notFoundError struct{ error }

func (e *notFoundError) Unwrap() error        { return e.error }
func (e *notFoundError) Is(target error) bool { return target == ErrNotFound }

// Cluster is a handle to a named cluster.
type Cluster struct {
	engine *Engine
	name   string
}

// Name returns the cluster's name.
func (c *Cluster) Name() string { return c.name }

// Delete removes the cluster. It returns nil if the cluster is already gone.
func (c *Cluster) Delete(ctx context.Context) error { return c.engine.Delete(ctx, c.name) }

// Kubeconfig returns an admin kubeconfig for reaching the cluster from the host.
func (c *Cluster) Kubeconfig(ctx context.Context) ([]byte, error) {
	conf, err := cluster.Kubeconfig(ctx, c.engine.env, c.name, false)
	return conf, markNotFound(err)
}

// RESTConfig returns an admin client configuration for the cluster. It has no client-side rate limit,
// and ignores HTTPS_PROXY.
func (c *Cluster) RESTConfig(ctx context.Context) (*rest.Config, error) {
	conf, err := c.Kubeconfig(ctx)
	if err != nil {
		return nil, err
	}
	return cluster.RESTConfig(conf)
}

// LoadImages loads images from the container engine into the named nodes, or into all nodes if none
// are named. Each node receives only the layers it is missing.
func (c *Cluster) LoadImages(ctx context.Context, images []string, nodes ...string) error {
	return markNotFound(load.Run(ctx, c.engine.env, load.Options{Cluster: c.name, Nodes: nodes, Images: images}))
}

// PullImages is like [Cluster.LoadImages], but first pulls the images that the container engine lacks.
func (c *Cluster) PullImages(ctx context.Context, images []string, nodes ...string) error {
	return markNotFound(load.Run(ctx, c.engine.env, load.Options{Cluster: c.name, Nodes: nodes, Images: images, Pull: true}))
}

// LoadArchive is like [Cluster.LoadImages] but reads the images from a Docker or OCI archive.
func (c *Cluster) LoadArchive(ctx context.Context, file string, nodes ...string) error {
	return markNotFound(load.Run(ctx, c.engine.env, load.Options{Cluster: c.name, Nodes: nodes, Archive: file}))
}
