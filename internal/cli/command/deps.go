package command

import (
	"context"
	"io"
	"net/netip"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/cluster/bundles"
	"github.com/kluster-project/kluster/internal/cluster/certs"
	"github.com/kluster-project/kluster/internal/cluster/change"
	"github.com/kluster-project/kluster/internal/cluster/clean"
	"github.com/kluster-project/kluster/internal/cluster/create"
	"github.com/kluster-project/kluster/internal/cluster/hostport"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/inspect"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/cluster/snapshots"
	"github.com/kluster-project/kluster/internal/cluster/upgrade"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/e2e"
	"github.com/kluster-project/kluster/internal/fault"
	"github.com/kluster-project/kluster/internal/logs"
	"github.com/kluster-project/kluster/internal/registries"
	"github.com/kluster-project/kluster/internal/scenario"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// Clusters has the methods of clusters.Clusters that commands call, with what runs of specs and scenarios
// call. A fake for tests embeds it, and has those that the tested commands need.
type Clusters interface {
	e2e.Clusters
	scenario.Clusters

	Names(ctx context.Context) ([]string, error)
	Only(ctx context.Context, name string) (string, error)
	CheckState(ctx context.Context, name string, accepted []cluster.State) error
	Sweep(ctx context.Context) error
	List(ctx context.Context) ([]cluster.Info, error)
	NodesNow(ctx context.Context, name string) ([]cluster.NodeInfo, error)
	KubernetesVersion(ctx context.Context, name string) (string, error)
	ControlPlane(ctx context.Context, name string) (string, error)
	Forward(ctx context.Context, name string) error
	UserKubeconfig(ctx context.Context, opt create.UserOptions) ([]byte, error)

	CheckCreate(ctx context.Context, opt create.Options) error
	DeleteAll(ctx context.Context, kubeconfig string) ([]string, error)
	Prune(ctx context.Context, opt clean.PruneOptions) (*clean.Pruned, error)

	Life(ctx context.Context, opt change.LifeOptions) (*change.LifeResult, error)
	AddNodes(ctx context.Context, opt change.AddOptions) (*change.Added, error)
	RemoveNodes(ctx context.Context, opt change.RemoveOptions) ([]change.Removed, error)
	Runtimes(ctx context.Context, name string) ([]change.NodeRuntime, error)
	SwapRuntime(ctx context.Context, opt change.SwapOptions) ([]change.Swapped, error)
	Upgrade(ctx context.Context, opt upgrade.Options) ([]upgrade.Upgraded, error)
	RenewCerts(ctx context.Context, opt certs.Options) (*certs.Renewed, error)
	CertExpiries(ctx context.Context) ([]cluster.Expiry, error)
	Ports(ctx context.Context, name string) ([]hostport.Info, error)
	AddPorts(ctx context.Context, name string, ports []config.PortMapping) ([]hostport.Info, error)
	RemovePorts(ctx context.Context, name string, ports []netip.AddrPort) ([]string, error)

	Top(ctx context.Context, name string) (inspect.Looker, error)
	NodeLogs(ctx context.Context, name, node string, opt inspect.LogOptions, stdout, stderr io.Writer) error
	ExportLogs(ctx context.Context, opt inspect.ExportOptions) (*logs.Summary, error)

	Images(ctx context.Context) ([]images.Info, error)
	BuildImage(ctx context.Context, spec images.Options) (images.Info, error)
	Kubectl(ctx context.Context, kubernetes string) (file string, err error)
	Load(ctx context.Context, opt load.Options) error
	SaveBundle(ctx context.Context, w io.Writer, opt bundles.SaveOptions) (*bundles.Info, error)
	LoadBundle(ctx context.Context, r io.ReaderAt, size int64) (*bundles.Info, error)
	PushBundle(ctx context.Context, r io.ReaderAt, size int64, repository string) (*bundles.Info, error)

	Addons(ctx context.Context, name string) ([]addon.Info, error)
	InstallAddons(ctx context.Context, opt addon.Options) ([]string, error)
	UninstallAddons(ctx context.Context, opt addon.Options) error

	CreateRegistries(ctx context.Context, opt registry.Options) ([]registries.Info, error)
	Registries(ctx context.Context) ([]registries.Info, error)
	DeleteRegistries(ctx context.Context, names []string, force bool) ([]string, error)
	ConnectRegistries(ctx context.Context, cluster string, names []string) ([]string, error)
	DisconnectRegistries(ctx context.Context, cluster string, names []string) ([]string, error)
	GiveCredentials(ctx context.Context, cluster string, registries []string) ([]string, error)

	Snapshots(ctx context.Context) ([]snapshots.Info, error)
	OpenSnapshot(ctx context.Context, ref string, keys snapshot.Keys) (*snapshot.Snapshot, error)
	DeleteSnapshots(ctx context.Context, names []string) error

	AwaitFault(ctx context.Context, a fault.Active) error
	Guard(ctx context.Context, order io.Reader, answers io.WriteCloser) error
}

// Deps are what the command works on; tests put fakes in.
type Deps struct {
	// Connect reaches the engine.
	Connect func(ctx context.Context) (provider.Provider, error)
	// Clusters gives the clusters of an engine.
	Clusters func(p provider.Provider, r status.Reporter) (Clusters, error)
	// FreeSubnets gives subnets for new clusters beside those taken.
	FreeSubnets func(pools, taken []netip.Prefix) ([]netip.Prefix, error)
	// Config says what a cluster can be made of.
	Config func() (config.Options, error)
	// RaiseInotify raises the host's inotify limits where they are too low and
	// tells about it; nil leaves them.
	RaiseInotify func(w io.Writer) error
	// CacheDir is the folder of what image builds keep.
	CacheDir func() (string, error)
	// LookupEnv is os.LookupEnv when nil.
	LookupEnv func(name string) (string, bool)
}
