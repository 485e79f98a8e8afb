package e2erun

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/preflight"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/e2erun/nodesuite"
	"github.com/kluster-project/kluster/internal/ops/e2erun/pullwatch"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// target is a cluster that specs run on.
type target struct {
	name       string
	kubeconfig string // absolute path
	context    string // set for an external cluster
	namespace  string // the context's, for an external cluster
	config     *rest.Config
	client     kubernetes.Interface
	env        []string       // for the suite's processes
	facts      report.Cluster // set by the preflight checks
	// secrets is set once specs run.
	secrets *secretindex.Watcher
	// pulls is set once specs on the Kubernetes e2e framework run.
	pulls *pullwatch.Watcher
	// node is set for a suite that runs in a node, and args are then its flags for that node.
	node *nodesuite.Node
	args []string
	// remove deletes a temporary cluster, unless it has been called before.
	remove func(status.Reporter)
	// exec runs a command in a node. It is nil for external clusters.
	exec func(ctx context.Context, node string, argv []string, stdout io.Writer) error
}

// createWait is the timeout for creating a cluster. It is generous because several clusters may be
// created at once, right after a build.
const createWait = 10 * time.Minute

// findVersion determines the cluster's Kubernetes version, which the test binaries match by default.
func (r *run) findVersion(ctx context.Context, _ status.Step) error {
	switch {
	case r.suite.MakesClusters:
		return nil
	case len(r.opt.Create) > 0:
		r.version = r.opt.Create[0].KubernetesVersion
		return nil
	}
	t, err := existingTarget(ctx, r.runner, r.opt, r.cleanups)
	if err != nil {
		return err
	}
	r.clusters = []*target{t}
	server, err := serverVersion(ctx, t)
	if err == nil {
		r.version, err = suiteVersion(r.suite, t, server)
	}
	return err
}

// releaseOf matches the upstream part of a Kubernetes version, excluding any vendor suffix.
var releaseOf = regexp.MustCompile(`^v\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+(\.\d+\+[0-9a-f]+)?)?`)

// suiteVersion returns the e2e suite version to use for an API server version.
func suiteVersion(suite plan.Suite, t *target, server string) (string, error) {
	if suite.Program == plan.Package {
		return server, nil
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return "", err
	}
	k, err := catalog.Find(cmp.Or(releaseOf.FindString(server), server))
	if err != nil {
		return "", failure.With(fmt.Errorf("no e2e suite is available for cluster %s: %w", t.name, err), failure.Exit(failure.CodeHost),
			failure.Hint("use a newer Kubernetes version; to list them, run: kluster get versions"))
	}
	return k.Version, nil
}

// serverTimeout is the timeout for the first request to a cluster.
const serverTimeout = 15 * time.Second

func serverVersion(ctx context.Context, t *target) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, serverTimeout, fmt.Errorf("timed out after %s", serverTimeout))
	defer cancel()
	version, err := preflight.Version(ctx, t.client)
	if err != nil {
		return "", failure.With(fmt.Errorf("getting the version of cluster %s: %w", t.name, err), failure.Exit(failure.CodeHost),
			failure.Hint("check that the cluster is running, and that %s is reachable", t.config.Host))
	}
	return nodespec.Release(version), nil
}

// existingTarget returns the existing cluster that Options.Cluster or Options.Kubeconfig selects.
func existingTarget(ctx context.Context, runs *Runner, opt Options, cleanups *cleanups) (*target, error) {
	if opt.Kubeconfig == "" {
		return klusterTarget(ctx, runs, cleanups, opt.Cluster)
	}
	return externalTarget(opt.Target, cleanups)
}

// klusterTarget returns the target for a kluster cluster, using a temporary kubeconfig.
func klusterTarget(ctx context.Context, runs *Runner, cleanups *cleanups, name string) (*target, error) {
	text, err := runs.Clusters.Kubeconfig(ctx, name, false)
	if err != nil {
		return nil, err
	}
	config, err := cluster.RESTConfig(text)
	if err != nil {
		return nil, err
	}
	dir, err := cleanups.tempDir()
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "kubeconfig")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return nil, fmt.Errorf("writing kubeconfig: %w", err)
	}
	exec := func(ctx context.Context, node string, argv []string, stdout io.Writer) error {
		return runs.Clusters.Exec(ctx, name, node, provider.Command{Args: argv, Stdout: stdout})
	}
	return connect(&target{name: name, kubeconfig: path, config: config, exec: exec, env: noProxyFor(config.Host)})
}

// noProxyFor returns the variables that make a suite's processes connect directly to a server.
func noProxyFor(server string) []string {
	hosts := cmp.Or(os.Getenv("NO_PROXY"), os.Getenv("no_proxy")) + "," + strings.TrimPrefix(server, "https://")
	return []string{"NO_PROXY=" + strings.TrimPrefix(hosts, ",")}
}

// connect creates the client of t.
func connect(t *target) (_ *target, err error) {
	if t.client, err = kubernetes.NewForConfig(t.config); err != nil {
		return nil, invalidKubeconfig(t.kubeconfig, err)
	}
	return t, nil
}

// createsAtOnce returns how many clusters to create concurrently.
func (r *run) createsAtOnce(ctx context.Context) int {
	const cpusPerCreate = 2
	if r.opt.From != nil {
		return 1 // they would share the snapshot's reader
	}
	return max(1, capacityOf(ctx, r.runner, r.opt, r.suite).cpus/cpusPerCreate)
}

// createClusters creates those of Options.Create that r.clusters lacks, and schedules their deletion.
func (r *run) createClusters(ctx context.Context) error {
	dir, err := r.cleanups.tempDir()
	if err != nil {
		return err
	}
	// Leave the user's kubeconfig alone, since only this run uses these clusters.
	kubeconfig := filepath.Join(dir, "config")
	var options []create.Options
	for i := len(r.clusters); i < len(r.opt.Create); i++ {
		if err := removeLeftover(ctx, r.runner, r.opt, r.record, r.cleanups, i, kubeconfig); err != nil {
			return err
		}
		cfg, err := r.withSuiteImages(ctx, r.opt.Create[i])
		if err != nil {
			return err
		}
		options = append(options, create.Options{Config: cfg, Wait: createWait, Kubeconfig: kubeconfig, From: r.opt.From})
	}

	created := make([]*target, len(options))
	group, each := errgroup.WithContext(ctx)
	group.SetLimit(r.createsAtOnce(ctx))
	for i, opt := range options {
		group.Go(func() (err error) {
			created[i], err = r.createCluster(each, opt)
			if r.isNameTaken(err) {
				return nil
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}

	for i, t := range created {
		if t == nil {
			if t, err = r.createRenamed(ctx, options[i]); err != nil {
				return err
			}
		}
		r.clusters = append(r.clusters, t)
	}
	return nil
}

// createCluster creates one cluster with the run's components, and schedules its deletion.
func (r *run) createCluster(ctx context.Context, opt create.Options) (*target, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	name := opt.Config.Name
	r.cleanups.add(warnIfKilled(r.runner, r.opt, name))
	// If Create fails, do not delete the cluster. Create cleans up after itself, and the name
	// may belong to someone else's cluster.
	if _, err := r.runner.Clusters.Create(ctx, opt); err != nil {
		return nil, err
	}
	var once sync.Once
	remove := func(progress status.Reporter) {
		once.Do(func() { deleteCluster(context.WithoutCancel(ctx), r.runner, progress, name, opt.Kubeconfig) })
	}
	r.cleanups.add(func() { remove(r.runner.Reporter) })
	if len(r.components) > 0 {
		if err := r.runner.Clusters.SetComponents(ctx, name, r.components); err != nil {
			return nil, err
		}
	}
	t, err := klusterTarget(ctx, r.runner, r.cleanups, name)
	if err != nil {
		return nil, err
	}
	t.remove = remove
	return t, reserveProxyCPU(ctx, t.client)
}

// removeLeftover deletes the cluster that a killed run left behind. It checks the cluster's
// identity first, because the name may have been reused.
func removeLeftover(ctx context.Context, runs *Runner, opt Options, record *Record, cleanups *cleanups, i int, kubeconfig string) error {
	if record == nil || record.Clusters[i].CA == "" {
		return nil
	}
	name := record.Clusters[i].Name
	t, err := klusterTarget(ctx, runs, cleanups, name)
	if err != nil || identityOf(opt, t) != record.Clusters[i].CA {
		return nil //nolint:nilerr // no leftover cluster, or Create reports the conflict
	}
	step := runs.Reporter.Step("Deleting leftover cluster "+name, 0)
	_, err = runs.Clusters.Delete(ctx, name, kubeconfig)
	step.End(err)
	return err
}

// identityOf returns a digest that distinguishes clusters with the same name. It normally hashes the
// CA certificate. Clusters restored from one snapshot share a CA, so for those it hashes the client
// certificate.
func identityOf(opt Options, t *target) string {
	if opt.From != nil {
		return digest(t.config.CertData)
	}
	return digest(t.config.CAData)
}

// withSuiteImages returns a cluster's configuration with the node images for a suite. For Kubernetes
// suites, they include the test images in layers that all nodes share. An image has one version of each
// runtime, so nodes that chose other versions than the first get an image of their own.
func (r *run) withSuiteImages(ctx context.Context, given *clusterconfig.Cluster) (*clusterconfig.Cluster, error) {
	if r.suite.Program == plan.Package || given.Image != "" {
		return given, nil
	}
	cfg := *given // the other runs of a matrix read the original
	cfg.Nodes = slices.Clone(given.Nodes)
	refs := map[string]string{}
	for i, n := range given.Nodes {
		if n.Image != "" {
			continue
		}
		versions := fmt.Sprint(n.Versions)
		if refs[versions] == "" {
			step := r.runner.Reporter.Step("Preparing the suite's node image", 0)
			ref, err := r.runner.Clusters.FindImage(ctx, r.imageSpec(given, n.Versions), cfg.ImageFrom, step)
			step.End(err)
			if err != nil {
				return nil, err
			}
			refs[versions] = ref
		}
		cfg.Image = cmp.Or(cfg.Image, refs[versions])
		if refs[versions] != cfg.Image {
			cfg.Nodes[i].Image = refs[versions]
		}
	}
	return &cfg, nil
}

// imageSpec describes an image for all nodes that chose the given versions, in a cluster and in those of
// Options.ImageFor.
func (r *run) imageSpec(cfg *clusterconfig.Cluster, versions cri.Versions) nodeimage.Spec {
	conformance := r.suite.Program != plan.CRI && knowsImages(r.version) // critest pulls its own images, so none are preloaded
	spec := nodeimage.Spec{Kubernetes: r.version, Source: r.opt.Source, Conformance: conformance}
	for _, c := range append([]*clusterconfig.Cluster{cfg}, r.opt.ImageFor...) {
		for _, n := range c.Nodes {
			if n.Image == "" && maps.Equal(n.Versions, versions) {
				spec.Runtimes = append(spec.Runtimes, n.RuntimeText())
				spec.Extra = append(spec.Extra, n.OCIText(), c.Networking.APIBalancer)
			}
		}
	}
	spec.Runtimes, spec.Extra = xslices.Distinct(spec.Runtimes), xslices.Distinct(spec.Extra)
	return spec
}

// removeTimeout is the timeout for deleting a cluster after the run.
const removeTimeout = time.Minute

func deleteCluster(ctx context.Context, runs *Runner, progress status.Reporter, name, kubeconfig string) {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	step := progress.Step("Deleting cluster "+name, 0)
	_, err := runs.Clusters.Delete(ctx, name, kubeconfig)
	step.End(err)
	if err != nil {
		runs.Reporter.Note("failed to delete temporary cluster %q (%v); to retry, run: kluster delete %s", name, err, name)
	}
}

// usageError marks err as a usage error and adds a hint.
func usageError(err error, hint string) error {
	return failure.With(err, failure.Exit(failure.CodeUsage), failure.Hint("%s", hint))
}
