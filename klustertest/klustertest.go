// Package klustertest gives each test a clean Kubernetes cluster.
//
// New tests should use github.com/kluster-project/kluster/klustertest/v2, which has no dependencies.
// This package adds kluster's to your module, and can raise its version of client-go.
//
//	func TestOperator(t *testing.T) {
//		c := klustertest.Cluster(t, klustertest.Options{ConfigFile: "testdata/cluster.yaml"})
//		client := kubernetes.NewForConfigOrDie(c.Config)
//		...
//	}
//
// Clusters come from a pool that tests, packages and runs with the same configuration share. Only the
// first lease creates a cluster; later ones reset it. See docs/reset.md.
package klustertest

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/pool"
)

// T is the subset of *testing.T and Ginkgo's GinkgoT() that [Cluster] uses.
type T interface {
	Cleanup(func())
	Context() context.Context
	Errorf(format string, args ...any)
	Failed() bool
	Fatalf(format string, args ...any)
	Helper()
	Logf(format string, args ...any)
	Name() string
	Output() io.Writer
}

// Options selects a pool of clusters. The zero value selects single-node clusters.
type Options struct {
	// Config is a cluster configuration, and ConfigFile is the path to a configuration file. At most
	// one may be set. The configuration's name is ignored.
	Config     *v1alpha1.Cluster
	ConfigFile string
	// Nodes and KubernetesVersion override the configuration; see [kluster.CreateOptions].
	Nodes             int
	KubernetesVersion string

	// Pool names a pool that all clients of the container engine or host cluster share. By default, the
	// pool is private to this host.
	Pool string
	// Size is the maximum number of clusters in the pool. It defaults to a named pool's current size, or
	// else to 2. If all of them are in use, the test waits.
	Size int
	// Timeout limits the time to create or reset a cluster. It defaults to five minutes.
	Timeout time.Duration
	// ArtifactDir is where the cluster's logs and a diff of its state are saved if a test fails. It
	// defaults to $KLUSTER_ARTIFACTS or, if that is unset, the system's temporary directory.
	ArtifactDir string
	// Engine configures the connection to the container engine. Its Log defaults to the test's output.
	Engine kluster.Options
}

// Lease is a cluster that belongs to one test.
type Lease struct {
	*kluster.Cluster
	// Config is an admin client configuration, with client-side rate limiting disabled.
	Config *rest.Config
	// KubeconfigPath is a kubeconfig file for the cluster, which is removed when the test ends.
	KubeconfigPath string
}

// Cluster leases a clean cluster until the test ends, or calls t.Fatalf. If the test fails, its
// changes to the cluster are logged, and saved along with the cluster's logs.
func Cluster(t T, opt Options) *Lease {
	t.Helper()
	l, err := lease(t, opt)
	if err != nil {
		var text strings.Builder
		failure.Print(&text, err) // includes the hints and the path of the logs
		t.Fatalf("leasing a cluster: %s", strings.TrimPrefix(text.String(), "error: "))
	}
	return l
}

func lease(t T, opt Options) (*Lease, error) {
	t.Helper()
	ctx := t.Context()
	if opt.Engine.Log == nil {
		opt.Engine.Log = t.Output()
	}
	engine, err := kluster.Connect(ctx, opt.Engine)
	if err != nil {
		return nil, err
	}
	l, err := engine.LeaseFrom(ctx, kluster.PoolOptions{Name: opt.Pool, Size: opt.Size}, kluster.CreateOptions{
		Config: opt.Config, ConfigFile: opt.ConfigFile, Nodes: opt.Nodes, KubernetesVersion: opt.KubernetesVersion, Timeout: opt.Timeout,
	})
	if err != nil {
		return nil, err
	}
	evidence, err := l.KeepEvidence(ctx, cmp.Or(opt.ArtifactDir, os.Getenv(logs.ArtifactsVariable), os.TempDir()), t.Name())
	t.Cleanup(func() {
		t.Helper()
		release(context.WithoutCancel(ctx), t, l, evidence) // the test's context ends before its cleanup
	})
	if err != nil {
		return nil, err
	}
	config, err := l.RESTConfig(ctx)
	if err != nil {
		return nil, err
	}
	return &Lease{Cluster: l.Cluster, Config: config, KubeconfigPath: l.KubeconfigPath}, nil
}

func release(ctx context.Context, t T, l *kluster.Lease, evidence string) {
	t.Helper()
	// A test that panics is marked as failed only after its cleanup.
	if !t.Failed() && !bytes.Contains(debug.Stack(), []byte("\npanic(")) {
		if err := l.Release(ctx); err != nil {
			t.Errorf("releasing cluster %s: %v", l.Name(), err)
		}
		return
	}
	if err := l.ReleaseFailed(ctx); err != nil {
		t.Errorf("releasing cluster %s: %v", l.Name(), err)
	}
	if diff, err := os.ReadFile(filepath.Join(evidence, pool.DiffFile)); err == nil {
		t.Logf("%sthe diff and logs are in %s", diff, evidence)
	}
}
