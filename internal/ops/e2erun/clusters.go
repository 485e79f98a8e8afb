package e2erun

import (
	"context"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/ops/testimages"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// ClustersOf returns an implementation of the Clusters interface that uses env.
func ClustersOf(env *cluster.Env) Clusters { return envClusters{env} }

// Clusters is the set of cluster operations that a run needs. Tests replace it with a fake.
type Clusters interface {
	TestImages
	Host(ctx context.Context) (provider.Host, error)
	Create(ctx context.Context, opt create.Options) (*cluster.Summary, error)
	Delete(ctx context.Context, name, kubeconfig string) (existed bool, err error)
	Kubeconfig(ctx context.Context, name string, internal bool) ([]byte, error)
	Exec(ctx context.Context, name, node string, cmd provider.Command) error
	// AddNodes adds a cluster's nodes to an export of its logs.
	AddNodes(ctx context.Context, export *logdump.Options) error
	SaveSnapshot(ctx context.Context, opt snapshot.SaveOptions) (*snapshot.Info, error)
	FindImage(ctx context.Context, spec nodeimage.Spec, from string, step status.Step) (string, error)
	// OpenComponents builds or opens the --component binaries. SetComponents installs them.
	OpenComponents(ctx context.Context, sources []component.Source, kubernetes string) (component.Binaries, error)
	SetComponents(ctx context.Context, name string, binaries component.Binaries) error
	// Replaced lists the components, such as the kubelet, that the user replaced in a cluster.
	Replaced(ctx context.Context, name string) ([]component.Replaced, error)
	// Checkout describes the Kubernetes checkout that a cluster's node image was built from, if any.
	Checkout(ctx context.Context, name string) (string, error)
	// BuildOptions returns the options for downloading or building the test binaries.
	BuildOptions(ctx context.Context, step status.Step) (build.Options, error)
}

// TestImages gives the nodes of a cluster the images that specs need.
type TestImages interface {
	// PrepareConformance loads the conformance images into a cluster and starts a registry for the
	// images that specs pull. It leaves out the unused images.
	PrepareConformance(ctx context.Context, name string, unused []string) error
	// ConformanceImages lists the conformance images on a cluster's nodes.
	ConformanceImages(ctx context.Context, name string) ([]testimages.Placed, error)
	// LoadTestImages loads more test images into a cluster, and returns them.
	LoadTestImages(ctx context.Context, name string, set testimages.Set) ([]testimages.Placed, error)
	// TryPull returns the reason why a cluster's nodes cannot get an image, or "" if they can.
	TryPull(ctx context.Context, name, ref string) (string, error)
	// PrepareCRI starts a registry for the cri-tools test images on each node and returns the
	// images. Afterwards the cluster is only usable for the cri-tools specs.
	PrepareCRI(ctx context.Context, name string) ([]testimages.Placed, error)
}

// CommandSupportOf returns an implementation of the CommandSupport interface that uses env.
func CommandSupportOf(env *cluster.Env) CommandSupport { return envClusters{env} }

// CommandSupport is what a test command needs besides Clusters.
type CommandSupport interface {
	// Check returns the error that Clusters.Create would return before it starts a node.
	Check(ctx context.Context, opt create.Options) error
	// CommandEnv returns the environment of a user's command that tests a cluster.
	CommandEnv(name, kubeconfig string) []string
	// Secrets returns the values to hide in a cluster's output; see logs.Secrets.
	Secrets(ctx context.Context, name string) *secretindex.Index
	ExportLogs(ctx context.Context, opt logs.ExportOptions) (*logdump.Summary, error)
}

// WithoutEngine returns a stub Clusters for testing an external cluster when no container engine is
// available. It implements only BuildOptions, which returns an error that wraps cause.
func WithoutEngine(cause error) Clusters { return noEngine{cause: cause} }

type noEngine struct {
	Clusters
	cause error
}

func (n noEngine) BuildOptions(context.Context, status.Step) (build.Options, error) {
	return build.Options{}, fmt.Errorf("the Kubernetes suites require a container engine to prepare their test binaries, even with --kubeconfig: %w", n.cause)
}

type envClusters struct{ *cluster.Env }

func (c envClusters) Host(ctx context.Context) (provider.Host, error) { return c.Provider.Host(ctx) }

func (c envClusters) Create(ctx context.Context, opt create.Options) (*cluster.Summary, error) {
	created, err := create.Run(ctx, c.Env, opt)
	return created.Summary, err
}

func (c envClusters) Check(ctx context.Context, opt create.Options) error {
	return create.Check(ctx, c.Env, opt)
}

func (c envClusters) ExportLogs(ctx context.Context, opt logs.ExportOptions) (*logdump.Summary, error) {
	return logs.Export(ctx, c.Env, opt)
}

func (c envClusters) Secrets(ctx context.Context, name string) *secretindex.Index {
	return logs.Secrets(ctx, c.Env, name)
}

func (c envClusters) AddNodes(ctx context.Context, export *logdump.Options) error {
	opened, err := cluster.Open(ctx, c.Env, export.Cluster)
	if err != nil {
		return err
	}
	logs.AddNodes(ctx, opened, export)
	return nil
}

func (c envClusters) Delete(ctx context.Context, name, kubeconfig string) (bool, error) {
	return cleanup.Delete(ctx, c.Env, name, kubeconfig)
}

func (c envClusters) SaveSnapshot(ctx context.Context, opt snapshot.SaveOptions) (*snapshot.Info, error) {
	return snapshot.Save(ctx, c.Env, opt)
}

func (c envClusters) FindImage(ctx context.Context, spec nodeimage.Spec, from string, step status.Step) (string, error) {
	return nodeimages.Find(ctx, c.Env, spec, from, step)
}

func (c envClusters) PrepareConformance(ctx context.Context, name string, unused []string) error {
	return testimages.PrepareConformance(ctx, c.Env, name, unused)
}

func (c envClusters) ConformanceImages(ctx context.Context, name string) ([]testimages.Placed, error) {
	return testimages.ConformanceImages(ctx, c.Env, name)
}

func (c envClusters) LoadTestImages(ctx context.Context, name string, set testimages.Set) ([]testimages.Placed, error) {
	return testimages.Load(ctx, c.Env, name, set)
}

func (c envClusters) TryPull(ctx context.Context, name, ref string) (string, error) {
	return testimages.TryPull(ctx, c.Env, name, ref)
}

func (c envClusters) Checkout(ctx context.Context, name string) (string, error) {
	opened, err := cluster.Open(ctx, c.Env, name)
	if err != nil {
		return "", err
	}
	for _, n := range opened.Machines {
		manifest, err := nodeimages.ManifestOf(provider.Image{Labels: n.Labels})
		if err != nil {
			continue // a load balancer has none
		}
		for _, component := range manifest.Components {
			if strings.HasPrefix(component.Source, nodeimage.SourceCheckout) {
				return component.Source, nil
			}
		}
	}
	return "", nil
}

func (c envClusters) PrepareCRI(ctx context.Context, name string) ([]testimages.Placed, error) {
	return testimages.PrepareCRI(ctx, c.Env, name)
}

func (c envClusters) OpenComponents(ctx context.Context, sources []component.Source, kubernetes string) (component.Binaries, error) {
	host, err := c.Provider.Host(ctx)
	if err != nil {
		return nil, err
	}
	return component.Open(ctx, sources, component.Build{Arch: host.Arch, Kubernetes: kubernetes}, c.Reporter)
}

func (c envClusters) SetComponents(ctx context.Context, name string, binaries component.Binaries) error {
	result, err := component.Set(ctx, c.Env, component.Options{Cluster: name}, binaries)
	result.Report(c.Reporter)
	return result.Err("installed the local builds", err)
}

func (c envClusters) Replaced(ctx context.Context, name string) ([]component.Replaced, error) {
	return component.List(ctx, c.Env, name)
}

func (c envClusters) BuildOptions(ctx context.Context, step status.Step) (build.Options, error) {
	return nodeimages.BuildOptions(ctx, c.Env, step)
}

func (c envClusters) Kubeconfig(ctx context.Context, name string, internal bool) ([]byte, error) {
	return cluster.Kubeconfig(ctx, c.Env, name, internal)
}

func (c envClusters) Exec(ctx context.Context, name, node string, cmd provider.Command) error {
	return cluster.Exec(ctx, c.Env, name, node, cmd)
}
