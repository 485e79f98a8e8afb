package workload

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
)

// Verdict says what a change has done to the workloads.
type Verdict struct {
	// Ready is true if the workloads were checked, and none is broken.
	Ready bool `json:"ready"`
	// Workloads is the number of workloads that were ready before, including DNS and the add-ons.
	Workloads int      `json:"workloads"`
	Broken    []Broken `json:"broken"`
	// Error says why the workloads could not be checked.
	Error string `json:"error,omitempty"`
	// Undo lists the commands that revert the change, if a workload is broken and there are any.
	Undo []string `json:"undo,omitempty"`

	// All lists every workload with its status, except the control plane.
	All      []Result  `json:"all,omitempty"`
	Warnings []Warning `json:"warnings,omitempty"`
	// NotChecked lists what could not be found out about workloads, such as a pull from a registry that is down.
	NotChecked []Warning `json:"notChecked,omitempty"`
	// Differences lists what else a swap has changed: the containers of workloads with errors, the mounts of
	// the others, and the kubelet's metrics.
	Differences []string `json:"differences,omitempty"`
	// NothingTested is true if the user has workloads that should run, and a swap or an upgrade has tested none of them.
	NothingTested bool `json:"nothingTested,omitempty"`
	// Move lists the commands that move untested workloads to the changed nodes.
	Move []string `json:"move,omitempty"`
	// Check is the result of the user's own test, if there is one.
	Check *UserCheck `json:"check,omitempty"`
	// Trial is Options.Trial, which selects the long form of Report.
	Trial bool `json:"-"`
	// Watch is how long the working pods of a trial have stayed Ready.
	Watch time.Duration `json:"-"`
	// Strict makes Report name the untested workloads, as it does for a trial.
	Strict bool `json:"-"`
}

// Status says what a change has shown about a workload.
type Status string

// The statuses of a workload.
const (
	StatusWorking   Status = "working"
	StatusBroken    Status = "broken"
	StatusNotTested Status = "not tested"
)

// Result is the status of one workload.
type Result struct {
	Ref
	Status Status `json:"status"`
	Reason string `json:"reason"`
	// System is true if kluster or kubeadm installed the workload.
	System bool `json:"system,omitempty"`
	// Idle is true if it was not tested because it has nothing to run, like a finished Job.
	Idle bool `json:"idle,omitempty"`
	// WasBroken is true if an earlier swap or upgrade broke it.
	WasBroken bool `json:"wasBroken,omitempty"`

	staysUnready bool
}

// Warning describes a workload that is not broken, but behaves differently since the change.
type Warning struct {
	Ref
	Text string `json:"text"`
	// Line is the log line that Text refers to, if there is one.
	Line string `json:"line,omitempty"`
	// Pod has logged Line.
	Pod *corev1.Pod `json:"-"`
	// PossibleCauses lists the changes of a runtime swap that match Line.
	PossibleCauses []string `json:"possibleCauses,omitempty"`
}

// UserCheck is the result of the command that the user passed with --check, after the change.
type UserCheck struct {
	Command  string `json:"command"`
	Passed   bool   `json:"passed"`
	ExitCode int    `json:"exitCode"`
	// Evidence is the directory with the logs that were saved after a failure.
	Evidence string `json:"evidence,omitempty"`
}

// HasDoubts reports whether a workload has a warning, or was not fully tested.
func (v *Verdict) HasDoubts() bool {
	return len(v.Warnings)+len(v.NotChecked)+len(withStatus(v.users(), StatusNotTested)) > 0
}

// BrokenText names the broken workloads.
func (v *Verdict) BrokenText() string {
	verb := " are broken"
	if len(v.Broken) == 1 {
		verb = " is broken"
	}
	return names(xslices.Map(v.Broken, func(b Broken) Ref { return b.Ref })) + verb
}

// AlreadyBroken returns the workloads that were not ready before the change, and still are not.
func (v *Verdict) AlreadyBroken() ready.Problems {
	var problems ready.Problems
	for _, r := range v.All {
		if r.staysUnready {
			problems = append(problems, ready.Problem{Kind: ready.KindWorkload, Subject: r.String(), Reason: r.String()})
		}
	}
	return problems
}

// Broken is a workload that has fewer working pods than before, or whose runs fail.
type Broken struct {
	Ref
	ReadyPods  int    `json:"readyPods"`
	WantedPods int    `json:"wantedPods"`
	Cause      string `json:"cause"`
	// Line is the log line that best explains Cause.
	Line string `json:"line,omitempty"`
	// Changes lists what a runtime swap has taken from the workload that can explain Cause.
	Changes []string `json:"changes,omitempty"`
	// PossibleCauses has those of Changes that merely match Line.
	PossibleCauses []string `json:"possibleCauses,omitempty"`
	// FailsMeasurement is true if Pod is Ready, but lacks a port, a socket or a passing liveness probe.
	FailsMeasurement bool `json:"-"`
	// Pod is the pod that Cause describes, or nil if the workload lacks pods.
	Pod *corev1.Pod `json:"-"`
}
