// Package nodehistory reads and adds to the histories of nodes from outside (see package
// history). It also works with nodes whose agent records nothing.
package nodehistory

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

//go:embed nodes.sh
var script string

func call(ctx context.Context, p provider.Provider, id string, stdout io.Writer, args ...string) error {
	return p.Exec(ctx, id, provider.Command{
		Args:   append([]string{"bash", "-c", `eval "$SCRIPT"`, "kluster"}, args...),
		Env:    []string{"HISTORY=" + history.Dir, "CHECKPOINTS=" + nodespec.CheckpointDir, "SCRIPT=" + script + `"$@"`},
		Stdout: stdout,
	})
}

// noteTimeout limits the wait for a node that a fault has slowed down.
const noteTimeout = 5 * time.Second

// Note adds a disruption to the history of a cluster's running nodes, even if ctx is canceled. Errors
// are ignored: the note of one node is enough, and it must not fail the operation that it describes.
func Note(ctx context.Context, p provider.Provider, cluster string, d history.Disruption) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noteTimeout)
	defer cancel()
	machines, _ := p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	var noting sync.WaitGroup
	for _, n := range machines {
		role := nodespec.Role(n.Labels[nodespec.LabelRole])
		if n.State == provider.StateRunning && (role == nodespec.RoleControlPlane || role == nodespec.RoleWorker) {
			noting.Go(func() { _ = call(ctx, p, n.ID, nil, "note_disruption", string(bytes.TrimSpace(encode.JSON(d)))) })
		}
	}
	noting.Wait()
}

// NoteCommand notes that a kluster command, such as "restart", has disrupted a cluster since began.
func NoteCommand(ctx context.Context, p provider.Provider, cluster, command string, began time.Time) {
	Note(ctx, p, cluster, history.Disruption{Text: "kluster " + command, Before: time.Since(began)})
}

// History is what Read found in a node.
type History struct {
	Entries []history.Entry
	// Began is the time of the last reset or checkpoint on the node's clock, or zero.
	Began time.Time
	// Reset is the time of the last reset alone, or zero. The Secrets that were deleted before it are unknown.
	Reset time.Time
	// Recording is false if the node's agent is too old to keep a history.
	Recording bool
	// Ahead is how far the node's clock is ahead of this host's, as that of a VM can be. It is 0
	// unless the clocks differ for certain.
	Ahead time.Duration
}

// Read returns a running node's history, except for the logs and the deleted objects.
func Read(ctx context.Context, p provider.Provider, id string) (History, error) {
	var out bytes.Buffer
	before := time.Now()
	if err := call(ctx, p, id, &out, "read_history"); err != nil {
		return History{}, err
	}
	return parse(out.Bytes(), before, time.Now())
}

// Deleted returns the objects that a running control plane saw deleted since a time on its clock.
func Deleted(ctx context.Context, p provider.Provider, id string, since time.Time) ([]history.Entry, error) {
	var out bytes.Buffer
	err := call(ctx, p, id, &out, "read_deleted", strconv.FormatInt(since.Unix(), 10))
	return history.Parse(out.Bytes()), err
}

// DeletedSecrets is like Deleted, for the Secrets since the last reset.
func DeletedSecrets(ctx context.Context, p provider.Provider, id string) ([]history.Entry, error) {
	var out bytes.Buffer
	err := call(ctx, p, id, &out, "read_deleted", "0", history.SecretsPrefix)
	isSecret := func(e history.Entry) bool {
		return e.Deleted != nil && strings.HasPrefix(e.Deleted.Key, history.SecretsPrefix)
	}
	return xslices.Filter(history.Parse(out.Bytes()), isSecret), err
}

// parse parses the output of read_history, which ran between two times of this host.
func parse(out []byte, before, after time.Time) (History, error) {
	out = bytes.TrimSpace(out)
	last := bytes.LastIndexByte(out, '\n') + 1
	var node struct {
		Now, Began, Reset history.Seconds
		Recording         bool
	}
	if err := json.Unmarshal(out[last:], &node); err != nil {
		return History{}, fmt.Errorf("reading the node's history: %w", err)
	}
	h := History{Entries: history.Parse(out[:last]), Recording: node.Recording}
	h.Began, h.Reset = node.Began.Time(), node.Reset.Time()
	if now := node.Now.Time(); now.Before(before) || now.After(after) {
		h.Ahead = now.Sub(after)
	}
	return h, nil
}
