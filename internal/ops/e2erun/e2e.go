package e2erun

import (
	"time"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// Options configures a run.
type Options struct {
	// Suite is a built-in suite name or the directory of a Go package.
	Suite  string
	Filter report.Filter
	// Shard, if set, selects one shard of the specs. The run fills in its Plan.
	Shard *report.Shard
	// TestBinary chooses another e2e.test than that of the cluster's version.
	TestBinary TestBinary
	// Tags are the build tags for a Go package.
	Tags []string
	// Args are the user's arguments for the test binary.
	Args []string
	// Dir is the report directory. It is created if needed.
	Dir string
	Target
	Procs       int // parallel processes per cluster; 0 picks a default
	Seed        int64
	Timeout     time.Duration // for all specs, including reruns; 0 means 24 hours
	RerunFailed int
	// CSIDrivers lists the drivers for a storage suite, as add-on names or driver definition files.
	CSIDrivers []string
	// KeepNamespaces keeps the namespaces of failed specs.
	KeepNamespaces bool
	// KeepFailed saves a snapshot of the cluster when the first spec fails. The snapshot is
	// encrypted if Recipients is set.
	KeepFailed bool
	Recipients []snapshotfmt.Recipient
	// Resume continues the run saved in Dir. The other options must match those of the original
	// run, except that Seed may be 0 to reuse the original seed.
	Resume bool
	// Flags holds the command-line flags by name. They are saved so that the run can be resumed.
	Flags map[string][]string
	// Resumed is the command line that resumes the run.
	Resumed []string
	// Source selects whether the test binaries are downloaded ("release") or compiled ("modules").
	// By default, they are downloaded when possible.
	Source string
	// Command is the base command line for rerunning a single spec, such as "kluster e2e run
	// --cluster c".
	Command []string
	// Show, if set, creates the progress display from each spec's expected duration.
	Show func(seconds map[string]float64) Shown
	// ImageFor lists additional cluster configurations that the node image must support. This lets
	// the runs of a matrix share one image, unless they choose different versions of runtimes.
	ImageFor []*clusterconfig.Cluster
	// Expectations, if set, lists the known failures to check the results against.
	Expectations expect.Table
	// Certification, if set, requests a certification bundle.
	Certification *Certification
	// Kill is a channel that the caller closes to stop the suite immediately.
	Kill <-chan struct{}
}

// Shown is a progress display for running specs.
type Shown interface {
	runner.Watch
	Close()
}

// Target selects where a suite runs. Set exactly one of Cluster, Kubeconfig and Create.
type Target struct {
	Cluster    string // name of an existing kluster cluster
	Kubeconfig string // path to the kubeconfig of any cluster, or a list as in $KUBECONFIG
	Context    string // in Kubeconfig; the default is the current one
	// Create lists the clusters to create for the run and delete afterwards.
	Create []*clusterconfig.Cluster
	// Another, if set, lets the run decide how many clusters to create. It returns the configuration
	// of the only cluster in Create under another name.
	Another func(name string) (*clusterconfig.Cluster, error)
	// Renamed, if set, lets the run replace the name of a cluster in Create that is taken. It returns
	// the configuration under another name.
	Renamed func(name string) (*clusterconfig.Cluster, error)
	// From, if set, is the snapshot to create the clusters from.
	From *snapshotfmt.Snapshot
	// Components lists the user's own builds, such as a kubelet, to install in the new clusters.
	Components []component.Source
}

// Runner runs suites.
type Runner struct {
	Clusters Clusters
	Commands CommandSupport // required for MatrixOptions.TestCommand
	Reporter status.Reporter
	CacheDir string
	// Binary is the path of the kluster binary, used by kluster's own specs.
	Binary string
	// LostAfter is how long a cluster's API server may be unreachable before the run is aborted.
	// The default is five minutes.
	LostAfter time.Duration
}

// Planned is the result of a dry run (Runner.Plan).
type Planned struct {
	Suite plan.Suite
	Specs []runner.Spec
	// All lists the name of every spec in the test binaries, ignoring the filter.
	All []string
	// LeftOut lists the suite's specs that cannot run on kluster.
	LeftOut  []report.Spec
	Estimate time.Duration // 0 if unknown
	Clusters int           // the number of clusters that the run would create

	expected expect.Table // known failures that apply to Suite; used by matrix runs
}
