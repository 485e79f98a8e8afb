package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// testCluster is a fake cluster "c" with three control planes, a worker and a load balancer. It
// runs guard processes as goroutines, and records the fault requests sent to each node.
type testCluster struct {
	*providertest.Provider
	env *cluster.Env

	mu       sync.Mutex
	commands []string                              // "NODE: ACT ID-or-kind"
	notes    []string                              // "NODE ID TEXT REMAINING", for the history
	orders   map[string]map[string]faultspec.Order // keyed by node name, then by fault ID
	refuse   map[string]string                     // by "NODE: ACT"
	guards   sync.WaitGroup
	slow     time.Duration // how long systemd takes to undo a fault
}

func newTestCluster(t *testing.T) *testCluster {
	t.Helper()
	h := &testCluster{Provider: clustertest.Engine(t), orders: map[string]map[string]faultspec.Order{}, refuse: map[string]string{}}
	h.env = clustertest.Env(t, h.Provider)
	h.Handle = h.agent
	for i, name := range []string{"c-control-plane-1", "c-control-plane-2", "c-control-plane-3", "c-worker-1", "c-lb"} {
		role := nodespec.Role(strings.TrimRight(strings.TrimPrefix(name, "c-"), "-123"))
		addrs := []netip.Addr{netip.AddrFrom4([4]byte{172, 28, 0, byte(2 + i)})}
		if name == "c-lb" {
			role, addrs = nodespec.RoleLoadBalancer, nil
		}
		h.add(t, name, role, addrs)
	}
	if err := h.WriteFile("c-control-plane-1", nodespec.ReadyFile, nil); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *testCluster) add(t *testing.T, name string, role nodespec.Role, addrs []netip.Addr) {
	t.Helper()
	cluster, _, _ := strings.Cut(name, "-")
	n, err := h.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, NoNetwork: true, Addrs: addrs, Labels: map[string]string{
		nodespec.LabelCluster: cluster, nodespec.LabelCreation: "made", nodespec.LabelRole: string(role), nodespec.LabelNode: name,
	}})
	if err == nil {
		err = h.StartNode(t.Context(), n.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// agent simulates the "kluster-node fault" command in a node.
func (h *testCluster) agent(_ context.Context, n provider.Node, cmd provider.Command) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	have := h.orders[n.Name]
	if cmd.Args[0] == "systemctl" {
		return h.systemctl(n, cmd.Args[1:])
	}
	if note, ok := clustertest.NoteIn(cmd); ok {
		h.notes = append(h.notes, fmt.Sprint(n.Name, " ", note.Fault, " ", note.Text, " ", note.After))
		return 0
	}
	act := cmd.Args[2]
	if have == nil {
		have = map[string]faultspec.Order{}
		h.orders[n.Name] = have
	}
	if act != "list" {
		h.commands = append(h.commands, n.Name+": "+strings.Join(cmd.Args[2:], " "))
	}
	if why := h.refuse[n.Name+": "+act]; why != "" {
		fmt.Fprintf(cmd.Stderr, "level=ERROR msg=%q\n", why)
		return faultspec.CodeRefused
	}
	switch act {
	case "start":
		var o faultspec.Order
		if err := json.NewDecoder(cmd.Stdin).Decode(&o); err != nil {
			return 1
		}
		have[o.ID] = o
	case "undo":
		delete(have, cmd.Args[3])
	case "list":
		all := []faultspec.Order{}
		for _, o := range have {
			all = append(all, o)
		}
		_ = json.NewEncoder(cmd.Stdout).Encode(all)
	case "addresses":
		_, _ = io.WriteString(cmd.Stdout, `["172.28.0.200"]`)
	}
	return 0
}

// systemctl simulates starting a fault's undo unit, which finishes after h.slow.
func (h *testCluster) systemctl(n provider.Node, args []string) int {
	unit := args[len(args)-1]
	h.commands = append(h.commands, n.Name+": systemctl "+strings.Join(args, " "))
	id := strings.TrimSuffix(strings.TrimPrefix(unit, faultspec.UndoUnit("")), ".service")
	if _, active := h.orders[n.Name][id]; !active {
		return 5 // systemctl's exit status for an unknown unit
	}
	time.AfterFunc(h.slow, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.orders[n.Name], id)
	})
	return 0
}

func (h *testCluster) startGuard(_ *cluster.Env, order []byte) (guardProcess, error) {
	ctx, stop := context.WithCancel(context.Background())
	answers, writeEnd := io.Pipe()
	ended := make(chan struct{})
	h.guards.Go(func() {
		defer close(ended)
		defer stop()
		_ = Guard(ctx, h.env, strings.NewReader(string(order)), writeEnd)
	})
	return guardProcess{answers: answers, stop: stop, ended: ended}, nil
}

func (h *testCluster) state(t *testing.T, name string) provider.State {
	t.Helper()
	nodes, err := h.Nodes(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(nodes, func(n provider.Node) bool { return n.Name == name })
	if i < 0 {
		return "gone"
	}
	return nodes[i].State
}

// changes returns the provider calls that modify state, starting at the given call index. Names
// that contain a fault ID are replaced with "record".
func (h *testCluster) changes(since int) []string {
	var all []string
	for _, call := range h.Calls()[since:] {
		op, object, _ := strings.Cut(call, " ")
		if strings.HasPrefix(object, "c-fault-") {
			object = "record"
		}
		if !slices.Contains([]string{"Nodes", "Exec", "Host"}, op) {
			all = append(all, strings.TrimSpace(op+" "+object))
		}
	}
	return slices.Compact(all) // collapse repeated calls, such as lease renewals
}

func TestGuardedFaults(t *testing.T) {
	for kind, test := range map[faultspec.Kind]struct {
		while   provider.State
		changes []string
	}{
		faultspec.Kill:  {provider.StateStopped, []string{"CreateNode record", "KillNode c-worker-1", "CopyTo record", "StartNode c-worker-1", "Remove"}},
		faultspec.Pause: {provider.StatePaused, []string{"CreateNode record", "PauseNode c-worker-1", "CopyTo record", "UnpauseNode c-worker-1", "Remove"}},
	} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestCluster(t)
				before := len(h.Calls())
				// The fault ends between two lease renewals, which would otherwise race with the undo.
				spec := faultspec.Spec{Kind: kind, Nodes: []string{"worker-1"}, For: 20 * time.Second}
				began := time.Now()
				a, err := inject(t.Context(), h.env, h.startGuard, "c", spec)
				if err != nil {
					t.Fatal(err)
				}
				if got := h.state(t, "c-worker-1"); got != test.while {
					t.Errorf("the node is %s, want %s", got, test.while)
				}
				if _, err := inject(t.Context(), h.env, h.startGuard, "c", spec); failure.Code(err) != failure.CodeHost {
					t.Errorf("the same again: %v", err)
				}
				if err := Await(t.Context(), h.env, *a); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took < spec.For || took > spec.For+2*time.Second {
					t.Errorf("it was undone after %v", took)
				}
				h.guards.Wait()
				if got := h.state(t, "c-worker-1"); got != provider.StateRunning {
					t.Errorf("the node is %s", got)
				}
				if diff := cmp.Diff(test.changes, h.changes(before)); diff != "" {
					t.Errorf("changes: %s", diff)
				}
			})
		})
	}
}

// killedGuard simulates a guard process that was killed while its fault was active.
func (h *testCluster) killedGuard(t *testing.T, kind faultspec.Kind, until time.Time) string {
	t.Helper()
	const id = "orphan"
	if err := h.record(id, kind, until); err != nil {
		t.Fatal(err)
	}
	if err := faultrecord.Remedies[kind].Hit(t.Context(), h.Provider, h.id("c-worker-1")); err != nil {
		t.Fatal(err)
	}
	return id
}

func TestOverdueFaultsAreUndone(t *testing.T) {
	for kind := range faultrecord.Remedies {
		t.Run(string(kind), func(t *testing.T) {
			h := newTestCluster(t)
			id := h.killedGuard(t, kind, time.Now().Add(time.Minute))
			if err := faultrecord.UndoOverdue(t.Context(), h.env); err != nil {
				t.Fatal(err)
			}
			if got := h.state(t, "c-worker-1"); got != provider.StateRunning {
				t.Errorf("the node is %s", got)
			}
			if got := h.state(t, faultrecord.Name("c", id)); got != "gone" {
				t.Errorf("the record is %s", got)
			}
			before := len(h.Calls())
			if err := faultrecord.UndoOverdue(t.Context(), h.env); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff([]string{"Nodes"}, h.Calls()[before:]); diff != "" {
				t.Errorf("without faults it costs one look: %s", diff)
			}
		})
	}
}

// TestBrokenFaultDoesNotBlockOthers checks that other nodes are still unpaused if one fault cannot
// be undone or has an unreadable record.
func TestBrokenFaultDoesNotBlockOthers(t *testing.T) {
	for name, test := range map[string]struct {
		first func(*testCluster) error
		notes string
		want  string // expected error text, or "" for no error
	}{
		"of an unknown kind": {first: func(h *testCluster) error { return h.record("a-first", "melt", time.Now()) }, want: `does not support fault kind "melt"`},
		"unreadable":         {first: func(h *testCluster) error { return h.recordText("a-first", "{") }, notes: "skipping an unreadable fault record: reading label"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newTestCluster(t)
			var said strings.Builder
			h.env.Reporter = status.New(status.Options{Out: &said})
			if err := test.first(h); err != nil {
				t.Fatal(err)
			}
			h.killedGuard(t, faultspec.Pause, time.Now().Add(time.Minute))
			err := faultrecord.UndoOverdue(t.Context(), h.env)
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("err = %v, want %q", err, test.want)
			}
			if got := h.state(t, "c-worker-1"); got != provider.StateRunning {
				t.Errorf("the node is %s", got)
			}
			if !strings.Contains(said.String(), test.notes) {
				t.Errorf("said %q", said.String())
			}
		})
	}
}

func TestUndoKeepsExternalChanges(t *testing.T) {
	h := newTestCluster(t)
	h.killedGuard(t, faultspec.Pause, time.Now().Add(time.Minute))
	nodes, err := h.Nodes(t.Context(), provider.Selector{nodespec.LabelNode: "c-worker-1"})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(h.UnpauseNode(t.Context(), nodes[0].ID), h.StopNode(t.Context(), nodes[0].ID, 0)); err != nil {
		t.Fatal(err)
	}
	if err := faultrecord.UndoOverdue(t.Context(), h.env); err != nil {
		t.Fatal(err)
	}
	if got := h.state(t, "c-worker-1"); got != provider.StateStopped {
		t.Errorf("the node is %s", got)
	}
}

func TestGuardedFaultThatFails(t *testing.T) {
	h := newTestCluster(t)
	h.Fail = func(op, object string) error {
		if op == "PauseNode" && object == "c-worker-1" {
			return errors.New("no freezer")
		}
		return nil
	}
	_, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"control-plane-1", "worker-1"}})
	if err == nil || !strings.Contains(err.Error(), "no freezer") {
		t.Errorf("err = %v", err)
	}
	h.guards.Wait()
	for _, name := range []string{"c-control-plane-1", "c-worker-1"} {
		if got := h.state(t, name); got != provider.StateRunning {
			t.Errorf("%s is %s", name, got)
		}
	}
	if all, err := List(t.Context(), h.env, "c"); err != nil || len(all) > 0 {
		t.Errorf("left: %v, %v", all, err)
	}
}

// TestGuardsUndoOnlyTheirOwn checks that a guard process that fails rolls back only its own
// changes, even if another process made the same change.
func TestGuardsUndoOnlyTheirOwn(t *testing.T) {
	for name, test := range map[string]struct {
		kind   faultspec.Kind
		before func(*testCluster) error // called just before the guard process records its fault
		answer error                    // error returned for pausing worker-1; the node is paused anyway
		says   string
		want   provider.State // of worker-1
	}{
		"refused, since another paused it": {
			kind: faultspec.Pause, want: provider.StatePaused, says: "fault pause of c-worker-1 (ID first) is already active",
			before: func(h *testCluster) error {
				return errors.Join(h.record("first", faultspec.Pause, time.Now().Add(time.Hour)), h.PauseNode(context.Background(), h.id("c-worker-1")))
			},
		},
		"one was stopped meanwhile": {
			kind: faultspec.Kill, want: provider.StateStopped, says: "node is not running",
			before: func(h *testCluster) error { return h.StopNode(context.Background(), h.id("c-worker-1"), 0) },
		},
		"an answer that got lost": {
			kind: faultspec.Pause, want: provider.StateRunning, says: "lost",
			answer: errors.New("lost"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newTestCluster(t)
			inner := h.env.Provider
			h.env.Provider = &racingProvider{Provider: inner, h: h, before: test.before, answer: test.answer}
			_, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: test.kind, Nodes: []string{"control-plane-1", "worker-1"}})
			if err == nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("err = %v", err)
			}
			h.guards.Wait()
			if got := h.state(t, "c-worker-1"); got != test.want {
				t.Errorf("worker-1 is %s, want %s", got, test.want)
			}
			if got := h.state(t, "c-control-plane-1"); got != provider.StateRunning {
				t.Errorf("control-plane-1 is %s", got)
			}
		})
	}
}

// racingProvider simulates concurrent changes. It runs a hook just before a fault is recorded, and
// overrides the result of pausing worker-1.
type racingProvider struct {
	provider.Provider
	h      *testCluster
	before func(*testCluster) error
	answer error
}

func (p *racingProvider) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	if p.before != nil {
		if err := p.before(p.h); err != nil {
			return provider.Node{}, err
		}
	}
	return p.Provider.CreateNode(ctx, spec)
}

func (p *racingProvider) Abilities() provider.Abilities {
	can := p.Provider.Abilities()
	can.Pauser = p
	return can
}

func (p *racingProvider) UnpauseNode(ctx context.Context, id string) error {
	return p.Provider.Abilities().Pauser.UnpauseNode(ctx, id)
}

func (p *racingProvider) PauseNode(ctx context.Context, id string) error {
	err := p.Provider.Abilities().Pauser.PauseNode(ctx, id)
	if err == nil && id == p.h.id("c-worker-1") {
		err = p.answer
	}
	return err
}

func (h *testCluster) id(name string) string {
	nodes, _ := h.Nodes(context.Background(), provider.Selector{nodespec.LabelNode: name})
	return nodes[0].ID
}

// record stores a fault record for worker-1, as if its guard process had died.
func (h *testCluster) record(id string, kind faultspec.Kind, until time.Time) error {
	text, err := json.Marshal(faultrecord.GuardedFault{Image: clustertest.Image, Creation: "made", Targets: []string{h.id("c-worker-1")}, Active: faultspec.Active{
		ID: id, Cluster: "c", Kind: kind, Nodes: []string{"c-worker-1"}, Since: time.Now(), Until: until, Undo: faultspec.ByGuard,
	}})
	if err != nil {
		return err
	}
	return h.recordText(id, string(text))
}

func (h *testCluster) recordText(id, text string) error {
	dead, err := clusterlock.ThisProcess()
	if err != nil {
		return err
	}
	dead.Started = "0"
	_, err = h.CreateNode(context.Background(), provider.NodeSpec{Name: faultrecord.Name("c", id), Image: clustertest.Image, NoNetwork: true, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleFault), nodespec.LabelCreator: dead.String(),
		nodespec.LabelNode: faultrecord.Name("c", id), faultrecord.Label: id, faultrecord.SpecLabel: text,
	}})
	return err
}

func TestGuardsEnd(t *testing.T) {
	for name, end := range map[string]func(*testCluster, context.Context, *faultspec.Active) error{
		"when it is cleared": func(h *testCluster, ctx context.Context, a *faultspec.Active) error {
			_, err := Clear(ctx, h.env, "c", a.ID)
			return err
		},
		"when the cluster is deleted": func(h *testCluster, ctx context.Context, _ *faultspec.Active) error {
			return h.Remove(ctx, provider.Selector{nodespec.LabelCluster: "c"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestCluster(t)
				a, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-1", "lb"}, For: time.Hour})
				if err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				if err := end(h, t.Context(), a); err != nil {
					t.Fatal(err)
				}
				h.guards.Wait()
				if took := time.Since(began); took > 2*guardPoll {
					t.Errorf("the guard ended after %v", took)
				}
				if left, err := h.Leftovers(t.Context(), provider.Selector{nodespec.LabelRole: string(nodespec.RoleFault)}); err != nil || len(left) > 0 {
					t.Errorf("left: %v, %v", left, err)
				}
				if err := Await(t.Context(), h.env, *a); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestFaultsInNodes(t *testing.T) {
	h := newTestCluster(t)
	a, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"worker-1", "c-control-plane-1"}})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"c-control-plane-1: check", "c-control-plane-1: start", "c-worker-1: check", "c-worker-1: start"}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(h.commands))); diff != "" {
		t.Error(diff)
	}
	if !strings.HasSuffix(h.commands[0], "check") || !strings.HasSuffix(h.commands[1], "check") {
		t.Errorf("all look before the first begins: %q", h.commands)
	}
	all, err := List(t.Context(), h.env, "c")
	if diff := cmp.Diff([]faultspec.Active{*a}, all, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Errorf("%v %s", err, diff)
	}
	if _, err := Clear(t.Context(), h.env, "c"); err != nil {
		t.Fatal(err)
	}
	if all, err := List(t.Context(), h.env, "c"); err != nil || len(all) > 0 {
		t.Errorf("left: %v, %v", all, err)
	}
}

func TestNodesGetTheTimesOfTheirOwnClock(t *testing.T) {
	h := newTestCluster(t)
	h.ClockAhead = -2 * time.Hour
	a, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"worker-1"}})
	if err != nil {
		t.Fatal(err)
	}
	if inNode := h.orders["c-worker-1"][a.ID].Until; inNode.Sub(a.Until) != h.ClockAhead {
		t.Errorf("the fault ends at %v here, and at %v in the node", a.Until, inNode)
	}
	all, err := List(t.Context(), h.env, "c")
	if diff := cmp.Diff([]faultspec.Active{*a}, all, cmpopts.EquateEmpty()); diff != "" || err != nil {
		t.Errorf("%v %s", err, diff)
	}
}

// TestPausedNodeKeepsItsFaults checks that a fault in a paused node is not considered undone.
func TestPausedNodeKeepsItsFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestCluster(t)
		a, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"worker-1"}, For: 10 * time.Second})
		if err == nil {
			_, err = inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-1"}, For: 20 * time.Second})
		}
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		h.guards.Go(func() { // the node's timer, which is late
			time.Sleep(21 * time.Second)
			h.mu.Lock()
			defer h.mu.Unlock()
			clear(h.orders["c-worker-1"])
		})
		if err := Await(t.Context(), h.env, *a); err != nil || time.Since(began) < 20*time.Second {
			t.Errorf("undone after %v: %v", time.Since(began), err)
		}
		h.guards.Wait()
	})
}

func TestRefusedFaultsChangeNothing(t *testing.T) {
	for name, test := range map[string]struct {
		spec    faultspec.Spec
		refuses string
		code    int
		says    string
	}{
		"kernel":       {faultspec.Spec{Kind: faultspec.Partition, Nodes: []string{"worker-1", "control-plane-1"}}, "c-worker-1: check", failure.CodeHost, "c-worker-1: no nftables; nothing was changed"},
		"no such node": {faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-9"}}, "", failure.CodeUsage, `node "worker-9" not found`},
		"hostile name": {faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"a; reboot"}}, "", failure.CodeUsage, "invalid node name"},
		"another's":    {faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"d-worker-1"}}, "", failure.CodeUsage, `node "d-worker-1" not found`},
		"twice":        {faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-1", "c-worker-1"}}, "", failure.CodeUsage, "specified more than once"},
		"role":         {faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"lb"}}, "", failure.CodeUsage, "fault cpu cannot target c-lb"},
		"process":      {faultspec.Spec{Kind: faultspec.KillProcess, Nodes: []string{"worker-1"}, Params: map[string]string{"process": "etcd"}}, "", failure.CodeUsage, "does not run etcd"},
		"balancer":     {faultspec.Spec{Kind: faultspec.KillProcess, Nodes: []string{"lb"}, Params: map[string]string{"process": "kubelet"}}, "", failure.CodeUsage, "does not run kubelet"},
		"both sides":   {faultspec.Spec{Kind: faultspec.Partition, Nodes: []string{"worker-1"}, Params: map[string]string{"from": "worker-1"}}, "", failure.CodeUsage, "both a target and listed in --from"},
		"endless":      {faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-1"}, For: 25 * time.Hour}, "", failure.CodeUsage, "must be from 1s to 1h"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newTestCluster(t)
			h.add(t, "d-worker-1", nodespec.RoleWorker, nil)
			h.refuse[test.refuses] = "no nftables"
			before := len(h.Calls())
			_, err := inject(t.Context(), h.env, h.startGuard, "c", test.spec)
			if err == nil || failure.Code(err) != test.code || !strings.Contains(err.Error(), test.says) {
				t.Errorf("code %d: %v", failure.Code(err), err)
			}
			if changes := h.changes(before); len(changes) > 0 {
				t.Errorf("changes: %q", changes)
			}
			if slices.ContainsFunc(h.commands, func(s string) bool { return strings.Contains(s, "start") }) {
				t.Errorf("told: %q", h.commands)
			}
		})
	}
}

func TestFaultThatFailsInOneNodeIsUndoneInAll(t *testing.T) {
	h := newTestCluster(t)
	h.refuse["c-worker-1: start"] = "it has one already"
	_, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"worker-1", "control-plane-1"}})
	if err == nil || !strings.Contains(err.Error(), "c-worker-1: it has one already") {
		t.Errorf("err = %v", err)
	}
	if all, err := List(t.Context(), h.env, "c"); err != nil || len(all) > 0 {
		t.Errorf("left: %v, %v", all, err)
	}
}

func TestPartitionPeers(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  []string
		params map[string]string
		want   []string
	}{
		"one from all": {[]string{"worker-1"}, nil, []string{
			"c-worker-1 <-> c-control-plane-1 172.28.0.2", "c-worker-1 <-> c-control-plane-2 172.28.0.3",
			"c-worker-1 <-> c-control-plane-3 172.28.0.4", "c-worker-1 <-> c-lb 172.28.0.200",
		}},
		"groups": {[]string{"control-plane-1", "worker-1"}, map[string]string{"from": "control-plane-2,c-control-plane-3"}, []string{
			"c-control-plane-1 <-> c-control-plane-2 172.28.0.3", "c-control-plane-1 <-> c-control-plane-3 172.28.0.4",
			"c-worker-1 <-> c-control-plane-2 172.28.0.3", "c-worker-1 <-> c-control-plane-3 172.28.0.4",
		}},
		"one way in":  {[]string{"worker-1"}, map[string]string{"from": "control-plane-1", "direction": "in"}, []string{"c-worker-1 <- c-control-plane-1 172.28.0.2"}},
		"one way out": {[]string{"worker-1"}, map[string]string{"from": "control-plane-1", "direction": "out"}, []string{"c-worker-1 -> c-control-plane-1 172.28.0.2"}},
		"the load balancer, which the others cut off": {[]string{"lb"}, map[string]string{"from": "worker-1", "direction": "in"}, []string{"c-worker-1 -> c-lb 172.28.0.200"}},
	} {
		t.Run(name, func(t *testing.T) {
			h := newTestCluster(t)
			if _, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Partition, Nodes: test.nodes, Params: test.params}); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, orders := range h.orders {
				for _, o := range orders {
					for _, p := range o.Peers {
						arrow := map[[2]bool]string{{true, true}: "<->", {true, false}: "<-", {false, true}: "->"}[[2]bool{p.In, p.Out}]
						got = append(got, fmt.Sprintf("%s %s %s %s", o.Node, arrow, p.Name, p.Addrs[0]))
					}
				}
			}
			slices.Sort(got)
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestClearWithUnresponsiveNode checks that an unresponsive or outdated node does not prevent
// clearing other faults.
func TestClearWithUnresponsiveNode(t *testing.T) {
	for name, test := range map[string]struct {
		code int
		want string // expected error text, or "" for no error
	}{
		"it does not answer": {1, "c-control-plane-2: broken"},
		"it is too old":      {agentUnknown, ""},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			h := newTestCluster(t)
			for _, spec := range []faultspec.Spec{{Kind: faultspec.CPU, Nodes: []string{"control-plane-1"}}, {Kind: faultspec.Pause, Nodes: []string{"worker-1"}}} {
				if _, err := inject(t.Context(), h.env, h.startGuard, "c", spec); err != nil {
					t.Fatal(err)
				}
			}
			h.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
				if n.Name == "c-control-plane-2" {
					_, _ = io.WriteString(cmd.Stderr, "broken")
					return test.code
				}
				return h.agent(ctx, n, cmd)
			}
			check := func(doing string, err error) {
				t.Helper()
				if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
					t.Errorf("%s: err = %v, want %q", doing, err, test.want)
				}
			}
			_, err := List(t.Context(), h.env, "c")
			check("list", err)
			_, err = Clear(t.Context(), h.env, "c")
			check("clear", err)
			h.guards.Wait()
			if got := h.state(t, "c-worker-1"); got != provider.StateRunning {
				t.Errorf("worker-1 is %s", got)
			}
			if left := h.orders["c-control-plane-1"]; len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}

// TestListWithUnresponsiveNode checks that List and Await still work for other nodes' faults when
// one node hangs.
func TestListWithUnresponsiveNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestCluster(t)
		inside, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"control-plane-1"}})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		guarded, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-1"}})
		if err != nil {
			t.Fatal(err)
		}
		var hangs atomic.Bool
		hangs.Store(true)
		h.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if hangs.Load() && n.Name == "c-control-plane-2" {
				<-ctx.Done()
				return 137
			}
			return h.agent(ctx, n, cmd)
		}
		all, err := List(t.Context(), h.env, "c")
		if err == nil || !strings.Contains(err.Error(), "listing faults on c-control-plane-2: ") || !strings.Contains(err.Error(), "timed out after 20s") || len(failure.Hints(err)) == 0 {
			t.Errorf("err = %v, hints %q", err, failure.Hints(err))
		}
		if len(all) != 2 || all[0].ID != inside.ID || all[1].ID != guarded.ID {
			t.Errorf("listed: %+v", all)
		}
		time.AfterFunc(10*time.Second, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			delete(h.orders["c-control-plane-1"], inside.ID)
			hangs.Store(false)
		})
		if err := Await(t.Context(), h.env, *inside); err != nil {
			t.Error(err)
		}
		if _, err := Clear(t.Context(), h.env, "c"); err != nil {
			t.Error(err)
		}
		h.guards.Wait()
	})
}

// TestAwaitQueriesOnlyAffectedNodes checks that a hung node does not delay Await for faults that do
// not involve it.
func TestAwaitQueriesOnlyAffectedNodes(t *testing.T) {
	const undone, answers = 10 * time.Second, 50 * time.Second
	cpu := faultspec.Spec{Kind: faultspec.CPU, Nodes: []string{"control-plane-1"}}
	front := faultspec.Spec{Kind: faultspec.Partition, Nodes: []string{"lb"}, Params: map[string]string{"from": "worker-1"}}
	for name, test := range map[string]struct {
		spec  faultspec.Spec
		hangs string
		want  time.Duration
	}{
		"its own":                          {cpu, "c-control-plane-1", answers},
		"another":                          {cpu, "c-control-plane-2", undone},
		"in the place of a load balancer":  {front, "c-worker-1", answers},
		"another beside the load balancer": {front, "c-control-plane-2", undone},
		"any in its place":                 {faultspec.Spec{Kind: faultspec.Partition, Nodes: []string{"lb"}}, "c-control-plane-2", answers},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestCluster(t)
				a, err := inject(t.Context(), h.env, h.startGuard, "c", test.spec)
				if err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				h.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
					if n.Name == test.hangs && time.Since(began) < answers {
						<-ctx.Done()
						return 137
					}
					return h.agent(ctx, n, cmd)
				}
				time.AfterFunc(undone, func() {
					h.mu.Lock()
					defer h.mu.Unlock()
					clear(h.orders)
				})
				err = Await(t.Context(), h.env, *a)
				if took := time.Since(began); err != nil || took < test.want || took > test.want+listTimeout+slowPoll {
					t.Errorf("undone after %v, want %v: %v", took, test.want, err)
				}
			})
		})
	}
}

// TestUndoOfAFullDisk checks that the node finishes undoing a full-disk fault, however long that
// takes.
func TestUndoOfAFullDisk(t *testing.T) {
	for name, test := range map[string]struct {
		slow time.Duration
		want string // expected error text
	}{
		"quick":    {time.Second, ""},
		"slow":     {undoTimeout + 30*time.Second, ""},
		"too slow": {2 * slowUndoTimeout, "c-control-plane-1 is still undoing the fault and will continue in the background"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestCluster(t)
				h.slow = test.slow
				inner := h.Handle
				ctx, cancel := context.WithCancelCause(t.Context())
				h.Handle = func(at context.Context, n provider.Node, cmd provider.Command) int {
					code := inner(at, n, cmd)
					if cmd.Args[0] != "systemctl" && cmd.Args[2] == "start" {
						cancel(failure.ErrInterrupted) // the fault stays active in the node
						return 130
					}
					return code
				}
				_, err := inject(ctx, h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.DiskFull, Nodes: []string{"control-plane-1"}, For: 10 * time.Minute})
				if err == nil || !strings.Contains(err.Error(), test.want) || (test.want == "") == strings.Contains(err.Error(), "still undoing") {
					t.Errorf("err = %v", err)
				}
				h.mu.Lock()
				defer h.mu.Unlock()
				if left := len(h.orders["c-control-plane-1"]); (left > 0) != (test.want != "") {
					t.Errorf("%d are left", left)
				}
				if slices.ContainsFunc(h.commands, func(s string) bool { return strings.HasPrefix(s, "c-control-plane-1: undo") }) {
					t.Errorf("not by systemd: %q", h.commands)
				}
			})
		})
	}
	t.Run("without a unit", func(t *testing.T) {
		h := newTestCluster(t)
		h.refuse["c-control-plane-1: start"] = "no space"
		_, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.DiskFull, Nodes: []string{"control-plane-1"}})
		if err == nil || !slices.ContainsFunc(h.commands, func(s string) bool { return strings.HasPrefix(s, "c-control-plane-1: undo") }) {
			t.Errorf("err = %v, told %q", err, h.commands)
		}
	})
}

func TestInterruptedBeforeFaultTakesEffect(t *testing.T) {
	h := newTestCluster(t)
	ctx, interrupt := context.WithCancelCause(t.Context())
	h.Fail = func(op, _ string) error {
		if op == "PauseNode" {
			interrupt(failure.ErrInterrupted)
		}
		return nil
	}
	_, err := inject(ctx, h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Pause, Nodes: []string{"worker-1"}})
	if !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("err = %v", err)
	}
	if got := h.state(t, "c-worker-1"); got != provider.StateRunning {
		t.Errorf("the node is %s when the command has ended", got)
	}
	h.guards.Wait()
}

// TestLifecycleCommandsEndFaults checks that a guard process does not restart a node that the user
// stopped, and that the fault is undone on its other nodes.
func TestLifecycleCommandsEndFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestCluster(t)
		if _, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Kill, Nodes: []string{"worker-1", "lb"}}); err != nil {
			t.Fatal(err)
		}
		guarded, err := faultrecord.Guarded(t.Context(), h.env, "c") // "kluster stop" does the same
		if err != nil || len(guarded) != 1 {
			t.Fatal(guarded, err)
		}
		if err := faultrecord.Undo(t.Context(), h.env, guarded[0]); err != nil {
			t.Fatal(err)
		}
		if err := h.StopNode(t.Context(), "c-worker-1", time.Second); err != nil {
			t.Fatal(err)
		}
		h.guards.Wait()
		time.Sleep(2 * faultspec.DefaultFor)
		if err := faultrecord.UndoOverdue(t.Context(), h.env); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]provider.State{"c-worker-1": provider.StateStopped, "c-lb": provider.StateRunning} {
			if got := h.state(t, name); got != want {
				t.Errorf("%s is %s, want %s", name, got, want)
			}
		}
	})
}

func TestFaultsAreNotedInTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestCluster(t)
		active, err := inject(t.Context(), h.env, h.startGuard, "c", faultspec.Spec{Kind: faultspec.Kill, Nodes: []string{"worker-1"}, For: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Clear(t.Context(), h.env, "c"); err != nil {
			t.Fatal(err)
		}
		h.guards.Wait()
		note := "c-worker-1 " + active.ID + " kill of c-worker-1 "
		ofTarget := slices.DeleteFunc(slices.Clone(h.notes), func(n string) bool { return !strings.HasPrefix(n, "c-worker-1 ") })
		if len(h.notes) != 8 || !slices.Equal(ofTarget, []string{note + "1m0s", note + "0s"}) {
			t.Errorf("notes = %q, want the start and the end in each of four nodes", h.notes)
		}
	})
}
