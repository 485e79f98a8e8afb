// Package report defines the result of an e2e run and renders it as JSON, JUnit XML, HTML, Markdown
// or plain text. It also compares reports.
package report

import (
	"fmt"
	"time"
)

// API version and kind of a JSON report.
const (
	APIVersion = "kluster.dev/v1alpha1"
	Kind       = "E2EReport"
)

// State is the overall outcome of a spec.
type State string

// Spec states.
const (
	Passed State = "passed"
	Failed State = "failed"
	// Flaky means that the spec failed and then passed on rerun. It never counts as passed.
	Flaky   State = "flaky"
	Skipped State = "skipped" // by itself, unless Spec.LeftOut is set
	// Missing means that the spec was planned but never started or never finished.
	Missing State = "missing"
	// These states apply to specs on a list of known failures. ExpectedFailure means that the spec
	// failed, and UnexpectedPass means that it passed.
	ExpectedFailure State = "expected-failure"
	UnexpectedPass  State = "unexpected-pass"
)

// Report is the result of one run.
type Report struct {
	APIVersion string    `json:"apiVersion"`
	Kind       string    `json:"kind"`
	Suite      string    `json:"suite"` // "conformance", "smoke", a path ...
	Started    time.Time `json:"started"`
	Ended      time.Time `json:"ended"`
	Procs      int       `json:"procs"`
	Seed       int64     `json:"seed"`
	Filter     Filter    `json:"filter"`
	// Selection holds the flags with which the user chose the specs. Filter is what Ginkgo got.
	Selection string `json:"selection,omitempty"`
	// Shard is set if the run covers only one shard of the suite.
	Shard *Shard `json:"shard,omitempty"`
	// Shards lists the runs that a merged report combines.
	Shards []ShardRun `json:"shards,omitempty"`
	// Outside is set if the user's filter also matches specs that the suite does not have.
	Outside *Outside `json:"outside,omitempty"`
	// Notes are caveats about what was tested.
	Notes []string `json:"notes,omitempty"`
	// Resumed is the number of times the run was resumed after an interruption.
	Resumed int `json:"resumed,omitempty"`
	// Interrupted is the reason why the run ended early, or empty if it completed.
	Interrupted string    `json:"interrupted,omitempty"`
	Clusters    []Cluster `json:"clusters"`
	// Parts lists the binaries and container images that the run used.
	Parts []Part `json:"parts,omitempty"`
	// Images lists all images that the test binary may use, such as those that a mirror must have.
	Images []string `json:"images,omitempty"`
	Specs  []Spec   `json:"specs"`
	// Incidents lists problems outside the specs, such as a lost node, an unresponsive API server
	// or a suite process that died.
	Incidents []Incident `json:"incidents,omitempty"`
	// Expectations names the list of known failures applied to the run, if any.
	Expectations string `json:"expectations,omitempty"`
}

// Shard identifies one of several runs that together cover a suite.
type Shard struct {
	Index int `json:"index"` // from 1 to Count
	Count int `json:"count"`
	// Plan is a digest of the Kubernetes version and of the specs of every shard.
	Plan string `json:"plan,omitempty"`
	// Command is the command line that ran the shard, without --shard and --report-dir.
	Command string `json:"command,omitempty"`
}

// String returns the shard in the form "2/4".
func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Index, s.Count) }

// ShardRun describes one shard of a merged report.
type ShardRun struct {
	Index   int       `json:"index"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended"`
	Summary Summary   `json:"summary"`
}

// Outside counts the specs that a filter matches in the test binary, but not in the suite.
type Outside struct {
	Specs int `json:"specs"`
	// Suite has all specs that the filter matches.
	Suite string `json:"suite"`
}

// String describes the specs, and how to run them.
func (o Outside) String() string {
	return fmt.Sprintf("the filter also matches %s outside this suite; to run all matches, use --suite %s",
		plural(o.Specs, "spec", "specs"), plain(o.Suite))
}

// Filter selects the specs to run.
type Filter struct {
	Labels string   `json:"labels,omitempty"` // Ginkgo label filter
	Focus  []string `json:"focus,omitempty"`  // regular expressions
	Skip   []string `json:"skip,omitempty"`
}

// Cluster is a cluster that specs ran on.
type Cluster struct {
	Name       string `json:"name"`
	Kubernetes string `json:"kubernetes"` // the API server's version
	Nodes      []Node `json:"nodes"`
}

// Node describes a node as the API server reported it before the run.
type Node struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	Runtime string `json:"runtime"` // "containerd://2.4.2"
	Kubelet string `json:"kubelet"`
	Kernel  string `json:"kernel"`
	OS      string `json:"os"`
}

// Part is a binary or container image that the run used.
type Part struct {
	Name    string `json:"name"` // "e2e.test" or an image reference
	Version string `json:"version,omitempty"`
	Digest  string `json:"digest"`
	// StandIn describes how this binary or image differs from the upstream release. It is empty if the
	// run used the upstream artifact.
	StandIn string `json:"standIn,omitempty"`
}

// Spec is a spec with all of its attempts, or a failure outside the specs, such as "[AfterSuite]".
type Spec struct {
	Name     string    `json:"name"`
	Labels   []string  `json:"labels,omitempty"`
	State    State     `json:"state"`
	Attempts []Attempt `json:"attempts,omitempty"` // in order; none if Missing
	// LeftOut is the reason why the suite excludes the spec, or empty if the spec is not excluded.
	LeftOut string `json:"leftOut,omitempty"`
	// NotRun is the reason why a Missing spec could not run, such as an image that cannot be pulled.
	NotRun string `json:"notRun,omitempty"`
	// Expectation is set if the spec is a known failure.
	Expectation *Expectation `json:"expectation,omitempty"`
}

// Expectation explains why a spec is known to fail.
type Expectation struct {
	Reason string `json:"reason"`
	Issue  string `json:"issue"` // a URL
}

// Attempt is one run of a spec.
type Attempt struct {
	Cluster string    `json:"cluster,omitempty"`
	Proc    int       `json:"proc"` // Ginkgo process number, starting at 1
	Started time.Time `json:"started"`
	Seconds float64   `json:"seconds"`
	// State is AttemptNotRun or the Ginkgo state: passed, failed, skipped, panicked, timedout,
	// interrupted or aborted. It is empty if the attempt never finished.
	State    string `json:"state"`
	Message  string `json:"message,omitempty"`
	Location string `json:"location,omitempty"`
	Output   string `json:"output,omitempty"`
	// Evidence is the directory of failure diagnostics, relative to the report directory.
	Evidence string `json:"evidence,omitempty"`
	// Cause is the most likely cause in the evidence.
	Cause string `json:"cause,omitempty"`
}

// AttemptNotRun is the state that earlier releases gave an attempt whose image could not be pulled.
const AttemptNotRun = "not-run"

// Incident is a problem that occurred outside the specs.
type Incident struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
}
