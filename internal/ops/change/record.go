package change

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/nodeupgrade"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// record describes a change from its first drain until its verdict, or a stop until the next start. It is
// deleted by emptying it, so that an older copy on a stopped node cannot come back.
type record struct {
	header
	// Command is the name of a changespec.Kind until its verdict, "stop" until the next start, or "".
	Command  string   `json:"command,omitempty"`
	Baseline baseline `json:"baseline,omitzero"`
	// NotReady is what was not ready before the command.
	NotReady ready.Problems `json:"notReady,omitempty"`
	// Nodes also has the unfinished nodes of earlier commands, if they could not be recovered.
	Nodes []*NodeChange `json:"nodes,omitempty"`
}

func (r record) isEmpty() bool { return r.Command == "" && len(r.Nodes) == 0 }

func (r record) unfinished() []*NodeChange {
	return xslices.Filter(r.Nodes, (*NodeChange).isUnfinished)
}

// baseline is how the cluster behaved before a change.
type baseline struct {
	workload.Baseline
	// Check is the SHA-256 of the user's test, if that has passed.
	Check string `json:"check,omitempty"`
}

// storedBaseline is what a swap or an upgrade leaves for the next one to confirm.
type storedBaseline struct {
	header
	baseline
	// Nodes lists the nodes that killed commands have changed since the last verdict.
	Nodes []*NodeChange `json:"nodes,omitempty"`
}

func (s storedBaseline) isEmpty() bool { return len(s.Workloads)+len(s.Nodes) == 0 && s.Check == "" }

// NodeState is how far the turn of a node has come.
type NodeState string

// The values of NodeState. Each is recorded before the first step that it allows.
const (
	Pending  NodeState = "pending"
	Draining NodeState = "draining"
	Changing NodeState = "changing"
	Done     NodeState = "done"
	Undone   NodeState = "undone"
)

// NodeChange is the record of one node's turn. A command sets the software and the details.
type NodeChange struct {
	Name    string    `json:"name"`
	Command string    `json:"command"`
	State   NodeState `json:"state"`
	From    Software  `json:"from,omitzero"`
	To      Software  `json:"to,omitzero"`
	// Swap is set just before a swap becomes permanent.
	Swap    *SwapDetails      `json:"swap,omitempty"`
	Upgrade *nodeupgrade.Plan `json:"upgrade,omitempty"`
	// Failure is why an unfinished turn, or its last recovery, has failed. It is empty after an interrupt.
	Failure string `json:"failure,omitempty"`
}

// isUnfinished is false for a node that is half removed. Only "kluster node remove" may delete its data.
func (n *NodeChange) isUnfinished() bool {
	if n.State == Changing {
		return n.Command != changespec.Remove.Name
	}
	return n.State == Draining
}

// Software is the part of a node's software that a command changes.
type Software struct {
	Kubernetes string `json:"kubernetes,omitempty"`
	Runtime    string `json:"runtime,omitempty"`
	OCIRuntime string `json:"ociRuntime,omitempty"`
	// IsOCIChosen is as in nodespec.Node.
	IsOCIChosen bool `json:"ociRuntimeChosen,omitempty"`
	// Versions has the versions that the user chose, or that the command replaces.
	Versions cri.Versions `json:"versions,omitempty"`
}

// SwapDetails describes a node before its swap, so that its checkpoints can follow.
type SwapDetails struct {
	Config    agentapi.Checksums `json:"config"`
	Generated agentapi.Generated `json:"generated"`
	Images    map[string]string  `json:"images"`
	// Followed is the result of CountFollowed.
	Followed int `json:"followed"`
}

func (c *Change) readRecord(ctx context.Context) error {
	found, err := readNewest[record](ctx, c, recordFile)
	if err != nil {
		return err
	}
	c.record = found
	c.addLegacyMarks(ctx)
	return nil
}

func (c *Change) writeRecord(ctx context.Context) error {
	c.record.header = c.record.next()
	return c.write(ctx, recordFile, c.record)
}

// SaveRecord stores the command's baseline and the state of its nodes. Only a trial fails without that: a
// full disk must not keep a user from removing or stopping nodes.
func (c *Change) SaveRecord(ctx context.Context) error {
	c.ownsRecord = true
	c.record.Command = c.Kind.Name
	c.record.Baseline = c.currentBaseline()
	c.record.NotReady = c.before

	err := c.writeRecord(ctx)
	if err != nil && !c.Kind.Trial {
		c.Reporter.Note("warning: cannot record the state of the workloads: %v", err)
		return nil
	}
	return err
}

func (c *Change) setState(ctx context.Context, n *NodeChange, state NodeState) error {
	n.State = state
	return c.SaveRecord(ctx)
}

// deleteRecord keeps only the nodes that are unfinished.
func (c *Change) deleteRecord(ctx context.Context) error {
	c.record = record{header: c.record.header, Nodes: c.record.unfinished()}
	return c.writeRecord(ctx)
}

func (c *Change) currentBaseline() baseline {
	return baseline{Baseline: c.Workloads.Baseline(), Check: c.checkDigest()}
}

// checkDigest keeps the command line out of the nodes, because it may hold credentials.
func (c *Change) checkDigest() string {
	if c.Check == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(c.Check)))
}

func (c *Change) readBaseline(ctx context.Context) (err error) {
	c.stored, err = readNewest[storedBaseline](ctx, c, baselineFile)
	return err
}

// leaveBaseline stores a baseline for the next swap or upgrade.
func (c *Change) leaveBaseline(ctx context.Context, b baseline, nodes []*NodeChange) error {
	next := storedBaseline{header: c.stored.next(), baseline: b, Nodes: nodes}
	if next.isEmpty() && c.stored.isEmpty() {
		return nil
	}
	c.stored = next
	return c.write(ctx, baselineFile, c.stored)
}

// doneNodes leaves out the details, which only a recovery needs.
func (r record) doneNodes() []*NodeChange {
	var done []*NodeChange
	for _, n := range r.Nodes {
		if n.State == Done {
			done = append(done, &NodeChange{Name: n.Name, Command: n.Command, State: Done, From: n.From, To: n.To})
		}
	}
	return done
}

// closeRecord ends the record of this command. verdict is nil if the command has failed.
func (c *Change) closeRecord(ctx context.Context) error {
	var err error
	switch {
	case c.unconfirmed != nil:
		err = c.leaveBaseline(ctx, baseline{Baseline: *c.unconfirmed}, nil)
	case c.Kind.Trial && c.ownsRecord:
		err = c.leaveUnjudged(ctx, c.currentBaseline(), nil)
	}
	if err != nil || !c.ownsRecord {
		return err
	}
	return c.deleteRecord(ctx)
}

// leaveUnjudged hands on the baseline of a trial that has no verdict.
func (c *Change) leaveUnjudged(ctx context.Context, b baseline, recovered []*NodeChange) error {
	if len(b.Workloads) == 0 { // they could not be read, so an earlier baseline is better
		b.Baseline = c.stored.Baseline
	}
	if len(c.record.doneNodes()) == 0 {
		b.Check = c.stored.Check // the test can still run on the old software
	}
	return c.leaveBaseline(ctx, b, slices.Concat(c.stored.Nodes, recovered))
}
