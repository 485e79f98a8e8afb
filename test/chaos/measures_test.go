package chaos_test

import (
	"fmt"
	"time"
)

// Seconds is a duration in the report.
type Seconds float64

// In converts a duration to Seconds, rounded to two decimals.
func In(d time.Duration) Seconds { return Seconds(d.Round(10 * time.Millisecond).Seconds()) }

func (s Seconds) String() string { return fmt.Sprintf("%.2f s", float64(s)) }

// Row holds the results of one fault.
type Row struct {
	// Name identifies the row. Fault is the command line that was run on the nodes in Targets.
	Name    string   `json:"name"`
	Fault   string   `json:"fault"`
	Targets []string `json:"targets"`
	Runtime string   `json:"runtime"`
	// Balancer names the API load balancer.
	Balancer string    `json:"balancer"`
	At       time.Time `json:"at"`
	// Lasted is the fault's duration, or 0 for a fault that needs no undo.
	Lasted Seconds `json:"lastedSeconds"`

	// Detected is the time from the fault to the first failed operation through the load balancer.
	// NotReady is the time until the first node became NotReady. Each is nil if the event never
	// happened.
	Detected *Seconds `json:"detectedSeconds"`
	NotReady *Seconds `json:"notReadySeconds"`
	// NodesNotReady are the nodes that became NotReady.
	NodesNotReady []string `json:"nodesNotReady"`
	// Written is the time until a write was acknowledged again. Whole is the time until all nodes
	// were Ready, all etcd members voted, and writes succeeded on every route. Both are measured
	// from when the fault was undone, or from its injection if it needs no undo.
	Written Seconds `json:"writtenSeconds"`
	Whole   Seconds `json:"wholeSeconds"`
	// Ready is the time until all nodes were Ready, measured from the same start as Whole.
	Ready Seconds `json:"readySeconds"`

	// Before is the baseline: the longest write gap on any route before the fault.
	Before Seconds `json:"gapBeforeSeconds"`
	// Ways are the routes to the API, starting with the load balancer.
	Ways []Way `json:"ways"`
	// CutOff is the number of writes that nodes acknowledged while they had no quorum.
	CutOff int `json:"writesCutOff"`
	// Wrong lists the linearizability violations.
	Wrong []string `json:"wrong"`

	// LeaderChanges counts etcd's leader changes. MostLeaders is the largest number of leaders in
	// one term.
	LeaderChanges int `json:"leaderChanges"`
	MostLeaders   int `json:"mostLeadersOfATerm"`
	// Restarted lists the unaffected pods that restarted.
	Restarted []string `json:"restarted"`
	// Left lists the leftovers of the fault.
	Left []string `json:"left"`
	// Pods holds the probe results of the pods on unaffected nodes.
	Pods []Pod `json:"pods"`
	// Outside lists the changes on the host and in the neighbour cluster. Neighbour is the longest
	// time that the neighbour's API did not respond.
	Outside   []string `json:"outside"`
	Neighbour Seconds  `json:"neighbourGapSeconds"`
	// Started is how long "kluster node start" took, if that command ended the fault.
	Started *Seconds `json:"startedSeconds,omitempty"`
	// Said is the log message about the fault, for rows that expect one.
	Said string `json:"said,omitempty"`

	Budgets []Budget `json:"budgets"`
}

// Way holds the results of the operations on one route.
type Way struct {
	Name      string `json:"name"`
	Ops       int    `json:"ops"`
	Writes    int    `json:"writes"` // acknowledged
	Conflicts int    `json:"conflicts"`
	Failed    int    `json:"failed"`
	Unknown   int    `json:"unknown"`
	// Gap is the longest time that a client went without an acknowledged write after the fault
	// began.
	Gap Seconds `json:"gapSeconds"`
}

// Pod holds the probe results of a pod.
type Pod struct {
	Node string `json:"node"`
	// Answers counts the responses while the fault was active, or until recovery if the fault needs
	// no undo.
	Answers int `json:"answers"`
	// Pause is the longest time without a response between the fault and recovery.
	Pause Seconds `json:"pauseSeconds"`
}

// LoadBalancer is the name of the route through the load balancer.
const LoadBalancer = "load balancer"

// way returns the results of the named route.
func (r Row) way(name string) Way {
	for _, w := range r.Ways {
		if w.Name == name {
			return w
		}
	}
	return Way{Name: name}
}
