package e2e

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/preflight"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/create"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// target is a cluster that specs run on.
type target struct {
	name       string
	kubeconfig string // absolute path
	config     *rest.Config
	client     kubernetes.Interface
	facts      report.Cluster // set by the preflight checks
	// exec runs a command in a node. It is nil for external clusters.
	exec func(ctx context.Context, node string, argv []string, stdout io.Writer) error
}

// createWait is the timeout for creating a cluster. It is generous because several clusters may be
// created at once, right after a build.
const createWait = 10 * time.Minute

// findVersion determines the cluster's Kubernetes version, which the test binaries must match.
func (r *run) findVersion(ctx context.Context, _ status.Step) error {
	switch {
	case r.suite.MakesClusters:
		return nil
	case len(r.opt.Create) > 0:
		r.version = r.opt.Create[0].KubernetesVersion
		return nil
	}
	t, err := r.existing(ctx)
	if err != nil {
		return err
	}
	r.clusters = []*target{t}
	server, err := serverVersion(ctx, t)
	if err == nil {
		r.version, err = r.suiteVersion(t, server)
	}
	return err
}

// releaseOf matches the upstream part of a Kubernetes version, excluding any vendor suffix.
var releaseOf = regexp.MustCompile(`^v\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+(\.\d+\+[0-9a-f]+)?)?`)

// suiteVersion returns the e2e suite version to use for an API server version.
func (r *run) suiteVersion(t *target, server string) (string, error) {
	if r.suite.Program == plan.Package {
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
			failure.Hint("check that the cluster is running: kubectl --kubeconfig %s get --raw /readyz", t.kubeconfig))
	}
	return nodespec.Release(version), nil
}

// existing returns the existing cluster that Options.Cluster or Options.Kubeconfig selects.
func (r *run) existing(ctx context.Context) (*target, error) {
	if r.opt.Kubeconfig == "" {
		return r.klusterTarget(ctx, r.opt.Cluster)
	}
	path, err := filepath.Abs(r.opt.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("resolving path %s: %w", r.opt.Kubeconfig, err)
	}
	if _, err := os.Stat(path); err != nil {
		return nil, usageError(fmt.Errorf("--kubeconfig: %w", err), "specify the kubeconfig of a running cluster, or remove --kubeconfig to use a kluster cluster")
	}
	return load(&target{name: filepath.Base(path), kubeconfig: path})
}

// klusterTarget returns the target for a kluster cluster, using a temporary kubeconfig.
func (r *run) klusterTarget(ctx context.Context, name string) (*target, error) {
	text, err := r.Clusters.Kubeconfig(ctx, name, false)
	if err != nil {
		return nil, err
	}
	dir, err := r.tempDir()
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "kubeconfig")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return nil, fmt.Errorf("writing kubeconfig: %w", err)
	}
	exec := func(ctx context.Context, node string, argv []string, stdout io.Writer) error {
		return r.Clusters.Exec(ctx, name, node, provider.Command{Args: argv, Stdout: stdout})
	}
	return load(&target{name: name, kubeconfig: path, exec: exec})
}

// load reads the kubeconfig of t and creates its client.
func load(t *target) (*target, error) {
	var err error
	if t.config, err = clientcmd.BuildConfigFromFlags("", t.kubeconfig); err == nil {
		t.client, err = kubernetes.NewForConfig(t.config)
	}
	if err != nil {
		return nil, usageError(fmt.Errorf("kubeconfig %s: %w", t.kubeconfig, err), "specify a valid kubeconfig with a current context")
	}
	return t, nil
}

// createClusters creates the run's temporary clusters and schedules their deletion.
func (r *run) createClusters(ctx context.Context) error {
	if len(r.opt.Create) == 0 {
		return nil
	}
	dir, err := r.tempDir()
	if err != nil {
		return err
	}
	// Leave the user's kubeconfig alone, since only this run uses these clusters.
	kubeconfig := filepath.Join(dir, "config")
	// Create the clusters one at a time, because each creation uses every CPU.
	for i, cfg := range r.opt.Create {
		if err := r.removeLeftover(ctx, i, kubeconfig); err != nil {
			return err
		}
		if cfg.Image, err = r.imageOf(ctx, cfg); err != nil {
			return err
		}
		r.deferCleanup(r.warnIfKilled(cfg.Name))
		// If Create fails, do not delete the cluster. Create cleans up after itself, and the name
		// may belong to someone else's cluster.
		if _, err := r.Clusters.Create(ctx, create.Options{Config: cfg, Wait: createWait, Kubeconfig: kubeconfig, From: r.opt.From}); err != nil {
			return err
		}
		r.deferCleanup(func() { r.remove(context.WithoutCancel(ctx), cfg.Name, kubeconfig) })
		if len(r.components) > 0 {
			if err := r.Clusters.SetComponents(ctx, cfg.Name, r.components); err != nil {
				return err
			}
		}
		t, err := r.klusterTarget(ctx, cfg.Name)
		if err != nil {
			return err
		}
		if err := reserveProxyCPU(ctx, t.client); err != nil {
			return err
		}
		r.clusters = append(r.clusters, t)
	}
	return nil
}

// removeLeftover deletes the cluster that a killed run left behind. It checks the cluster's
// identity first, because the name may have been reused.
func (r *run) removeLeftover(ctx context.Context, i int, kubeconfig string) error {
	if r.record == nil || r.record.Clusters[i].CA == "" {
		return nil
	}
	name := r.record.Clusters[i].Name
	t, err := r.klusterTarget(ctx, name)
	if err != nil || r.identity(t) != r.record.Clusters[i].CA {
		return nil //nolint:nilerr // no leftover cluster, or Create reports the conflict
	}
	step := r.Reporter.Step("Deleting leftover cluster "+name, 0)
	_, err = r.Clusters.Delete(ctx, name, kubeconfig)
	step.End(err)
	return err
}

// identity returns a digest that distinguishes clusters with the same name. It normally hashes the
// CA certificate. Clusters restored from one snapshot share a CA, so for those it hashes the client
// certificate.
func (r *run) identity(t *target) string {
	if r.opt.From != nil {
		return digest(t.config.CertData)
	}
	return digest(t.config.CAData)
}

// imageOf returns the node image for a cluster. For Kubernetes suites, the image includes the test
// images in layers that all nodes share.
func (r *run) imageOf(ctx context.Context, cfg *clusterconfig.Cluster) (string, error) {
	if r.suite.Program == plan.Package || cfg.Image != "" {
		return cfg.Image, nil
	}
	conformance := r.suite.Program != plan.CRI && r.knowsImages() // critest pulls its own images, so none are preloaded
	spec := nodeimage.Spec{Kubernetes: r.version, Source: r.opt.Source, Conformance: conformance}
	for _, c := range append([]*clusterconfig.Cluster{cfg}, r.opt.ImageFor...) {
		spec.Runtimes = append(spec.Runtimes, c.Runtimes()...)
		spec.Extra = append(append(spec.Extra, c.OCIRuntimes()...), c.Networking.APIBalancer)
	}
	step := r.Reporter.Step("Preparing the suite's node image", 0)
	ref, err := r.Clusters.FindImage(ctx, spec, cfg.ImageFrom, step)
	step.End(err)
	return ref, err
}

// tempDir creates a directory that is removed when the run ends.
func (r *run) tempDir() (string, error) {
	dir, err := os.MkdirTemp("", "kluster-e2e-")
	if err != nil {
		return "", fmt.Errorf("creating temporary directory: %w", err)
	}
	r.deferCleanup(func() { os.RemoveAll(dir) })
	return dir, nil
}

// removeTimeout is the timeout for deleting a cluster after the run.
const removeTimeout = time.Minute

func (r *run) remove(ctx context.Context, name, kubeconfig string) {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	step := r.Reporter.Step("Deleting cluster "+name, 0)
	_, err := r.Clusters.Delete(ctx, name, kubeconfig)
	step.End(err)
	if err != nil {
		r.Reporter.Note("failed to delete temporary cluster %q (%v); to retry, run: kluster delete %s", name, err, name)
	}
}

// usageError marks err as a usage error and adds a hint.
func usageError(err error, hint string) error {
	return failure.With(err, failure.Exit(failure.CodeUsage), failure.Hint("%s", hint))
}
