package klustertest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

// Options selects a pool of clusters. The zero value selects single-node clusters.
type Options struct {
	// ConfigFile is the path of a cluster configuration. Its name is ignored.
	ConfigFile string
	// Nodes and KubernetesVersion override the configuration.
	Nodes             int
	KubernetesVersion string
	// Flags are further flags of "kluster pool lease", such as "--load=operator:dev".
	Flags []string

	// Pool names a pool that all clients of the container engine or host cluster share. By default, the
	// pool is private to this host.
	Pool string
	// Size is the maximum number of clusters in the pool. It defaults to a named pool's current size, or
	// else to 2. If all of them are in use, the test waits.
	Size int
	// Reuse accepts a cluster that was created with another build of the prepared images, and whatever
	// that build wrote.
	Reuse bool
	// Your pods start again between leases, unless that could lose files. RestartPods restarts those too.
	// KeepPods restarts only the pods that have changed, which keeps data that was seeded into memory.
	RestartPods, KeepPods bool
	// Recreate gives each lease a new cluster, which is created in the background after the last lease.
	Recreate bool
	// Timeout limits the time to create or reset a cluster. It defaults to five minutes.
	Timeout time.Duration
	// ArtifactDir is where a failed test's diff and logs are saved. It defaults to $KLUSTER_ARTIFACTS
	// or, if that is unset, the system's temporary directory.
	ArtifactDir string
	// FailOnCrash fails a test that has passed if [Cluster.Crashes] finds any during its lease.
	FailOnCrash bool

	// Binary is the path of the kluster binary. It defaults to the result of [FindBinary].
	Binary string
	// Log receives kluster's progress output. [Lease] defaults to the test's log.
	Log io.Writer
}

func (o Options) binary(ctx context.Context) (Binary, error) {
	b := Binary{Path: o.Binary}
	if b.Path == "" {
		var err error
		b, err = FindBinary(ctx)
		if err != nil {
			return b, err
		}
	}
	return b, b.checkVersion(ctx)
}

func (o Options) leaseArgs(test string) ([]string, error) {
	args := []string{
		"pool", "lease", "--pid=" + strconv.Itoa(os.Getpid()), "--test-name=" + test,
		"--artifacts=" + cmp.Or(o.ArtifactDir, os.Getenv("KLUSTER_ARTIFACTS"), os.TempDir()),
	}
	args = withFlag(args, "config", o.ConfigFile)
	args = withFlag(args, "nodes", o.Nodes)
	args = withFlag(args, "kubernetes-version", o.KubernetesVersion)
	args = withFlag(args, "pool", o.Pool)
	args = withFlag(args, "size", o.Size)
	args = withFlag(args, "reuse", o.Reuse)
	args = withFlag(args, "recreate", o.Recreate)
	args = withFlag(args, "wait", o.Timeout)
	args, err := withRestartFlag(args, o.RestartPods, o.KeepPods)
	return append(args, o.Flags...), err
}

func withRestartFlag(args []string, restartPods, keepPods bool) ([]string, error) {
	switch {
	case restartPods && keepPods:
		return nil, fmt.Errorf("%w: RestartPods and KeepPods cannot both be set", ErrInvalid)
	case keepPods:
		return append(args, "--restart-pods=false"), nil
	}
	return withFlag(args, "restart-pods", restartPods), nil
}

// withFlag appends a flag, unless its value is the zero value.
func withFlag[T comparable](args []string, name string, value T) []string {
	var zero T
	if value == zero {
		return args
	}
	return append(args, fmt.Sprintf("--%s=%v", name, value))
}

// Acquire leases a clean cluster, until [Cluster.Release] is called or the process exits. Use it in
// TestMain, and [Lease] in tests. An exit without a release counts as a failed test.
func Acquire(ctx context.Context, opt Options) (*Cluster, error) {
	return acquire(ctx, opt, "")
}

func acquire(ctx context.Context, opt Options, test string) (*Cluster, error) {
	disableTestCache()
	binary, err := opt.binary(ctx)
	if err != nil {
		return nil, err
	}
	args, err := opt.leaseArgs(test)
	if err != nil {
		return nil, err
	}
	type lease struct{ Name, Kubeconfig, Evidence, Lease string }
	leased, err := runJSON[lease](ctx, Binary{Path: binary.Path, Log: opt.Log}, args...)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Name: leased.Name, KubeconfigPath: leased.Kubeconfig, EvidenceDir: leased.Evidence, Binary: binary, lease: leased.Lease}
	c.keepsPods = opt.KeepPods
	c.crashes.check = opt.FailOnCrash
	c.Kubeconfig, err = os.ReadFile(c.KubeconfigPath)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("reading the kubeconfig of cluster %s: %w", c.Name, err), c.Release(ctx))
	}
	return c, nil
}

// Release returns the cluster to its pool, even if ctx is canceled. It does nothing if the lease was
// released before. It fails with [ErrRefused] if the lease has expired or was ended with --force.
//
// With FailOnCrash, it returns a [*CrashError] and saves the evidence if a container has crashed.
func (c *Cluster) Release(ctx context.Context) error {
	if err := c.finalCrashes(context.WithoutCancel(ctx)); err != nil {
		return errors.Join(err, c.ReleaseFailed(ctx))
	}
	return c.release(ctx)
}

// ReleaseFailed is like Release, but first saves the cluster's diff and logs in c.EvidenceDir.
func (c *Cluster) ReleaseFailed(ctx context.Context) error { return c.release(ctx, "--failed") }

func (c *Cluster) release(ctx context.Context, flags ...string) error {
	disableTestCache()
	c.crashes.stop()
	// Another test of this process may hold the cluster by now.
	args := append([]string{"pool", "release", c.Name, "--pid=" + strconv.Itoa(os.Getpid()), "--lease=" + c.lease}, flags...)
	_, err := c.Binary.Run(context.WithoutCancel(ctx), args...)
	return err
}

// disableTestCache keeps "go test" from reusing this run's result, which depends on images that it
// cannot see. Go has no API for that, but caches nothing if its log of the test's inputs lacks the
// header. The log is open, so Windows would refuse to remove it.
func disableTestCache() {
	name := flag.Lookup("test.testlogfile")
	if name == nil {
		return
	}
	log, err := os.OpenFile(name.Value.String(), os.O_WRONLY, 0)
	if err != nil {
		return // with -count=1, there is none
	}
	defer log.Close()
	// The log's buffer may still hold the header. Reading a variable with a long name flushes it.
	_ = os.Getenv(strings.Repeat("_", 64<<10))
	_, _ = log.WriteString("x")
}
