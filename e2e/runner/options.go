package runner

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// LogFile is the name of the suite's full output log in a report directory.
const LogFile = "e2e.log"

// Options configures a run.
type Options struct {
	Program
	Suite   string // suite name in the report
	Cluster string // name of the cluster under test
	// Dir is the report directory, created if necessary. It must not contain a journal unless
	// Resume is set.
	Dir string
	// Resume continues the run recorded in Dir. If Dir has no journal, the run starts from scratch.
	Resume bool
	// Filter is the spec filter passed to Ginkgo.
	Filter report.Filter
	// Plan lists the specs to run. Normally these are all specs that match Filter. To run only some
	// of them, set Exact, which selects the specs by name.
	Plan  Plan
	Exact bool
	Procs int // maximum number of parallel processes, capped at the number of parallel specs
	// Long names the specs that start first, each in a process of its own that Procs does not count.
	// The suite's setup must tolerate a second, concurrent invocation.
	Long []string
	Seed int64
	// Deadline is the time by which all specs, including reruns, must finish. Zero means 24 hours
	// from now.
	Deadline time.Time
	// Grace is how long an interrupted suite may take to clean up. Zero means three minutes.
	Grace time.Duration
	// RerunFailed is the maximum number of reruns of each failed spec. Reruns are serial.
	RerunFailed int
	// Evidence collects diagnostics after a spec has failed, and returns their directory relative
	// to Dir. It may be called concurrently.
	Evidence func(ctx context.Context, failing event.Event, began time.Time) (string, error)
	// Redactor, if not nil, hides secrets in the log, the journal, the report and what Watch gets.
	Redactor Redactor
	// CleanUp, if not nil, removes what a failed or interrupted spec kept for Evidence. It may be
	// called concurrently, and again when a killed run is resumed.
	CleanUp func(ctx context.Context, ended event.Event) error
	// CannotRun maps the names of planned specs that must not start to the reason.
	CannotRun map[string]string
	// Sentinels names the specs that only turn on a check after the suite. Every invocation of the test binary runs
	// them, whether or not they are in Plan, so that the check follows all specs.
	Sentinels []string
	// Clusters lists the clusters under test, for the report. Parts lists the binaries and images.
	Clusters []report.Cluster
	Parts    []report.Part
	// Beside is an optional function that monitors the cluster while the specs run, until ctx is
	// canceled. Its first callback reports a problem. Its second callback aborts the run on this
	// cluster, for example if the cluster is unreachable.
	Beside func(ctx context.Context, tell func(report.Incident), lose func(error))
	// Finished, if not nil, is called by RunAll when this part of the run no longer needs its cluster.
	Finished func()
	// Watch receives progress updates. It may be nil.
	Watch Watch
	// Lock, if not nil, is a file that the caller has locked. The lock stays held until the suite
	// exits, even if this process exits first.
	Lock *os.File
	// Kill is a channel that the caller closes to kill the suite immediately, without cleanup.
	Kill <-chan struct{}
}

// Watch receives live progress updates. Its methods may be called concurrently and must not block.
type Watch interface {
	// Begin is called before each round.
	Begin(Begin)
	// Event is called when a spec ends and, in a serial run, when it starts. In a parallel run, a Start
	// event may follow later, with the Seconds that the spec has been running.
	Event(cluster string, e event.Event)
	// Incident is called for each problem other than a spec failure, such as a node outage.
	Incident(cluster, text string)
}

// Begin describes a round: a set of specs that is about to start.
type Begin struct {
	Cluster string
	Round   int // 0 for the main round, 1 and up for reruns of failed specs
	Procs   int // for the specs that are not in Long
	Specs   []Spec
	// Long names those of Specs that start at once, in processes of their own.
	Long []string
	// Later holds the Serial specs that follow in a round of their own.
	Later []Spec
}

type nopWatch struct{}

func (nopWatch) Begin(Begin)               {}
func (nopWatch) Event(string, event.Event) {}
func (nopWatch) Incident(string, string)   {}

const (
	defaultTimeout = 24 * time.Hour
	defaultGrace   = 3 * time.Minute
)

func (o Options) withDefaults() Options {
	if o.Deadline.IsZero() {
		o.Deadline = time.Now().Add(defaultTimeout)
	}
	o.Grace = cmp.Or(o.Grace, defaultGrace)
	if o.Watch == nil {
		o.Watch = nopWatch{}
	}
	return o
}
