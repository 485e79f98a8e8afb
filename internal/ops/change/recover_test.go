package change_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	recordFile = "/var/lib/kubelet/kluster/change.json"
	restore    = "c-2: RestoreRuntime"
)

// halfSwapped returns a cluster in which a swap was killed during the turn of c-2.
func halfSwapped(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c, _ := newCluster(t, clustertest.ThreeControlPlanes)
	swap := func(ctx context.Context) error {
		_, err := roll(ctx, c, optionsOf(changespec.Swap), nothing)
		return err
	}
	clustertest.World{Engine: c.Fake, Env: c.Env, Run: swap}.Kill(t, "work", 1)
	if _, err := clusterlock.Sweep(t.Context(), c.Env, "c"); err != nil {
		t.Fatal(err)
	}
	return c
}

func runIdle(t *testing.T, c *clustertest.Cluster, kind changespec.Kind) error {
	t.Helper()
	_, err := change.Run(t.Context(), c.Env, optionsOf(kind), func(_ context.Context, locked *change.Change) error {
		locked.Skip()
		return nil
	})
	return err
}

func expectRestored(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if got := service(t, c); got != inService || !slices.Contains(c.Seen(), restore) {
		t.Errorf("got %s after %q, want %s after a restore", got, c.Seen(), inService)
	}
}

func TestCommandsRecoverFromAKilledSwap(t *testing.T) {
	for _, kind := range changespec.All {
		if kind.Recovers != changespec.First {
			continue
		}
		t.Run(kind.Name, func(t *testing.T) {
			c := halfSwapped(t)
			if err := runIdle(t, c, kind); err != nil {
				t.Fatal(err)
			}
			expectRestored(t, c)
		})
	}
}

// addFacts adds a machine with the label that a reset needs.
func addFacts(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	facts, err := cluster.Facts{Kubernetes: "v1.36.3"}.Label()
	if err != nil {
		t.Fatal(err)
	}
	labels := map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleWorker), nodespec.LabelSpec: facts,
		nodespec.LabelProtocol: fmt.Sprint(nodespec.Protocol),
	}
	n, err := c.CreateNode(t.Context(), provider.NodeSpec{Name: "c-4", Image: clustertest.Image, Labels: labels})
	if err := errors.Join(err, c.StartNode(t.Context(), n.ID)); err != nil {
		t.Fatal(err)
	}
}

func TestAResetRecoversFromAKilledSwap(t *testing.T) {
	c := halfSwapped(t)
	addFacts(t, c)
	others := c.Fake.Handle
	c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if slices.Contains(cmd.Args, "fault") {
			fmt.Fprint(cmd.Stdout, "[]")
		}
		return others(ctx, n, cmd)
	}

	_, _ = reset.Run(t.Context(), c.Env, reset.Options{Cluster: "c"}) // the fake has no checkpoint

	expectRestored(t, c)
}

func TestAPoolRefusesAClusterWithARecord(t *testing.T) {
	c := halfSwapped(t)
	addFacts(t, c)

	_, err := reset.Recycle(t.Context(), c.Env, reset.Options{Cluster: "c"})

	if err == nil || !strings.Contains(err.Error(), "did not finish") {
		t.Errorf("got the error %v, want one about the unfinished command", err)
	}
}

func TestAStoppedNodeStaysInTheRecord(t *testing.T) {
	c := halfSwapped(t)
	err := errors.Join(c.Fake.StopNode(t.Context(), "c-2", 0), runIdle(t, c, changespec.Addon))
	if err != nil || slices.Contains(c.Seen(), restore) {
		t.Fatalf("got the error %v and the commands %q, want no restore yet", err, c.Seen())
	}

	if err := errors.Join(c.Fake.StartNode(t.Context(), "c-2"), runIdle(t, c, changespec.Addon)); err != nil {
		t.Fatal(err)
	}

	expectRestored(t, c)
}

func TestAnOldCopyOfTheRecordDoesNotComeBack(t *testing.T) {
	c := halfSwapped(t)
	old, err := c.Fake.ReadFile("c-3", recordFile)
	if err := errors.Join(err, runIdle(t, c, changespec.Addon), c.Fake.WriteFile("c-3", recordFile, old)); err != nil {
		t.Fatal(err)
	}

	if got := service(t, c); got != inService {
		t.Errorf("got %s, want %s", got, inService)
	}
}

func TestAHalfWrittenRecordIsReadFromItsCopy(t *testing.T) {
	c := halfSwapped(t)
	for node := range clustertest.ThreeControlPlanes {
		if err := c.Fake.WriteFile(node, recordFile, []byte(`{"version": 1, "wri`)); err != nil {
			t.Fatal(err)
		}
	}

	if err := runIdle(t, c, changespec.Addon); err != nil {
		t.Fatal(err)
	}

	expectRestored(t, c)
}

func TestOneUnreadableNodeDoesNotHideTheRecord(t *testing.T) {
	c := halfSwapped(t)
	c.Fake.Fail = func(op, node string) error {
		if op == "CopyFrom" && node == "c-3" {
			return errors.New("input/output error")
		}
		return nil
	}

	if hasRecord, err := change.HasRecord(t.Context(), c.Env, "c"); err != nil || !hasRecord {
		t.Errorf("got a record: %t, and the error %v; want a record", hasRecord, err)
	}
}

func TestTheRecordOfANewerReleaseIsRefused(t *testing.T) {
	c, _ := newCluster(t, clustertest.ThreeControlPlanes)
	if err := c.Fake.WriteFile("c-1", recordFile, []byte(`{"version": 2, "written": "2030-01-01T00:00:00Z"}`)); err != nil {
		t.Fatal(err)
	}

	if err := runIdle(t, c, changespec.Addon); failure.Code(err) != failure.CodeHost {
		t.Errorf("got the error %v, want a refusal", err)
	}
}

func TestAFailedRecoveryStopsOnlySwapsAndUpgrades(t *testing.T) {
	for _, kind := range changespec.All {
		if kind.Recovers != changespec.First {
			continue
		}
		t.Run(kind.Name, func(t *testing.T) {
			c := halfSwapped(t)
			c.Broken = "RestoreRuntime"

			err := runIdle(t, c, kind)

			if (err != nil) != kind.Trial || kind.Trial && len(failure.Hints(err)) == 0 {
				t.Errorf("got the error %v, want one with hints: %t", err, kind.Trial)
			}
			if record, _ := c.Fake.ReadFile("c-1", recordFile); !strings.Contains(string(record), `"failure"`) {
				t.Errorf("got the record %s, want it to have the failure", record)
			}

			c.Broken = ""
			if err := runIdle(t, c, kind); err != nil {
				t.Fatal(err)
			}
			expectRestored(t, c)
		})
	}
}
