// Package scenario parses and runs fault scenarios. A scenario is a file that lists faults to
// inject into a cluster, conditions to wait for, and checks that must pass. Injected faults are
// always undone, however the run ends.
package scenario

import (
	"strings"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// Scenario is the content of a scenario file.
type Scenario struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	// Needs is the minimum cluster size.
	Needs Needs `json:"needs"`
	// Timeout limits the whole run. It defaults to DefaultTimeout.
	Timeout string `json:"timeout"`
	// Steps run in order.
	Steps []Step `json:"steps"`
}

// Needs holds the minimum numbers of running nodes that a scenario requires.
type Needs struct {
	ControlPlanes int `json:"controlPlanes"`
	Workers       int `json:"workers"`
}

// Step is one action of a scenario. Exactly one of Fault, Clear, Wait, Check and Parallel is set.
type Step struct {
	// Name is shown in the report. It defaults to a description of the step.
	Name string `json:"name"`
	// Fault injects a fault. The step ends once the fault is in effect.
	Fault *Fault `json:"fault"`
	// Clear undoes all faults that the scenario has injected.
	Clear bool   `json:"clear"`
	Wait  *Wait  `json:"wait"`
	Check *Check `json:"check"`
	// Parallel holds steps that run concurrently.
	Parallel []Step `json:"parallel"`
}

// Fault is a fault to inject, as with "kluster fault".
type Fault struct {
	Kind string `json:"kind"`
	// Nodes are node selectors, such as "leader" or "worker/any".
	Nodes []string `json:"nodes"`
	// Pods replaces Nodes for a network fault of pods.
	Pods *faultspec.Pods `json:"pods"`
	// As is an alias for the selected nodes. Later steps can refer to them as "$NAME".
	As string `json:"as"`
	// For is the fault's duration. If empty, the default for the fault kind is used.
	For string `json:"for"`
	// From selects the nodes at the other end of a network fault, excluding the fault's targets. If
	// those are pods, it can only be "apiserver".
	From []string `json:"from"`
	// FromPods selects the pods at the other end of a fault of pods.
	FromPods *faultspec.Pods `json:"fromPods"`
	// Params holds the remaining parameters, which depend on the fault kind.
	Params map[string]string `json:"params"`
}

// Wait waits for a fixed duration or until a condition holds.
type Wait struct {
	For   string     `json:"for"`
	Until *Condition `json:"until"`
	// Timeout limits the wait for Until. It defaults to DefaultWait.
	Timeout string `json:"timeout"`
}

// Check fails the scenario if a condition does not hold.
type Check struct {
	That *Condition `json:"that"`
	// Within is how long to wait for the condition. If it is empty, the check does not wait.
	Within string `json:"within"`
	// During is how long the condition must stay true. It is polled every half second. If During is
	// empty, one successful check is enough.
	During string `json:"during"`
}

// Condition is an assertion about the cluster. Exactly one field is set.
type Condition struct {
	// Ready and NotReady select the nodes that must have that status.
	Ready    []string `json:"ready"`
	NotReady []string `json:"notReady"`
	// Answers and Silent select control plane nodes or the load balancer. An API readiness check sent
	// to each must succeed (Answers) or fail (Silent).
	Answers []string `json:"answers"`
	Silent  []string `json:"silent"`
	// Writes and Refuses select control plane nodes or the load balancer. An API write sent to each
	// must succeed (Writes) or fail (Refuses).
	Writes  []string `json:"writes"`
	Refuses []string `json:"refuses"`
	// Pods selects pods that must all be Ready. At least one pod must match.
	Pods *Pods `json:"pods"`
	// Undone requires that none of the scenario's faults is still active.
	Undone bool `json:"undone"`
	// Command runs on the host with KUBECONFIG set, and must exit with ExitCode.
	Command *Command `json:"command"`
}

// Pods selects pods in a namespace.
type Pods struct {
	Namespace string `json:"namespace"`
	// Selector is a label selector in kubectl syntax.
	Selector string `json:"selector"`
}

// Command is a command with its arguments. It runs without a shell.
type Command struct {
	Args     []string `json:"args"`
	ExitCode int      `json:"exitCode"`
}

// Summary returns the first sentence of the description.
func (s *Scenario) Summary() string {
	first, _, _ := strings.Cut(strings.Join(strings.Fields(s.Description), " "), ". ")
	return strings.TrimSuffix(first, ".")
}
