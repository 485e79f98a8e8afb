package providertest

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/providertest/program"
	"github.com/kluster-project/kluster/provider"
)

// TestRemove checks that Remove removes only the objects that match the selector.
func (s *suite) TestRemove(t *testing.T) {
	other := s.fresh(t, "Remove-other")
	kept := other.start(t, "kept")

	n, _ := s.network(t, "net")
	spec := s.spec("a")
	spec.Network, spec.Volumes = n.Name, []string{"/data", "/more"}
	s.do(t, s.p.StartNode(t.Context(), s.create(t, spec).ID))
	s.create(t, s.spec("b"))
	// An unrelated node on the network must not prevent the network's removal.
	guest := other.spec("guest")
	if s.isEngine() {
		guest.Network = n.Name
	}
	s.do(t, s.p.StartNode(t.Context(), other.create(t, guest).ID))

	left, err := s.p.Leftovers(t.Context(), s.selector())
	s.do(t, err)
	for _, want := range []string{"node " + spec.Name, "node " + s.prefix + "b", "network " + n.Name} {
		if !slices.Contains(left, want) {
			t.Errorf("leftovers are %q, want %q among them", left, want)
		}
	}
	if got := countPrefix(left, "volume "); got != 2 { // one volume per path, or per node if nodes run as pods
		t.Errorf("%d volumes are left, want 2: %q", got, left)
	}
	for range 2 { // removing twice is not an error
		s.do(t, s.p.Remove(t.Context(), s.selector()))
	}
	if left, err := s.p.Leftovers(t.Context(), s.selector()); err != nil || len(left) != 0 {
		t.Errorf("leftovers are %q and error %v, want none", left, err)
	}
	if got := other.node(t, "kept"); got.ID != kept.ID || got.State != provider.StateRunning {
		t.Errorf("the node with different labels is now %+v", got)
	}
	if got := other.node(t, "guest"); got.State != provider.StateRunning {
		t.Errorf("the unrelated node on the removed network is now %+v", got)
	}
	for _, sel := range []provider.Selector{nil, {}} {
		if err := s.p.Remove(t.Context(), sel); err == nil {
			t.Error("Remove accepted an empty selector")
		}
		if _, err := s.p.Leftovers(t.Context(), sel); err == nil {
			t.Error("Leftovers accepted an empty selector")
		}
	}
}

func countPrefix(list []string, prefix string) int {
	count := 0
	for _, text := range list {
		if strings.HasPrefix(text, prefix) {
			count++
		}
	}
	return count
}

// TestCancelled calls every method with a cancelled context.
func (s *suite) TestCancelled(t *testing.T) {
	id := s.start(t, "a").ID
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, call := range map[string]func() error{
		"Host":          func() error { _, err := s.p.Host(ctx); return err },
		"Images":        func() error { _, err := s.p.Abilities().Images.Images(ctx, nil); return err },
		"Image":         func() error { _, err := s.p.Image(ctx, s.ref); return err },
		"LoadImage":     func() error { return s.p.Abilities().Images.LoadImage(ctx, s.ref, s.image, nil) },
		"TagImage":      func() error { return s.p.Abilities().Images.TagImage(ctx, s.ref, s.ref+"-2") },
		"RemoveImage":   func() error { return s.p.Abilities().Images.RemoveImage(ctx, s.ref) },
		"Networks":      func() error { _, err := s.p.Networks(ctx, nil); return err },
		"CreateNetwork": func() error { _, err := s.p.CreateNetwork(ctx, s.networkSpec("net", 201)); return err },
		"Connect":       func() error { return s.p.Abilities().Connector.Connect(ctx, id, "a", nil) },
		"Disconnect":    func() error { return s.p.Abilities().Connector.Disconnect(ctx, id, "a") },
		"Credentials":   func() error { _, err := s.p.Abilities().Credentials(ctx, "registry.example"); return err },
		"Nodes":         func() error { _, err := s.p.Nodes(ctx, s.selector()); return err },
		"CreateNode":    func() error { _, err := s.p.CreateNode(ctx, s.spec("b")); return err },
		"StartNode":     func() error { return s.p.StartNode(ctx, id) },
		"StopNode":      func() error { return s.p.Abilities().Stopper.StopNode(ctx, id, 0) },
		"KillNode":      func() error { return s.p.Abilities().Stopper.KillNode(ctx, id, "KILL") },
		"PauseNode":     func() error { return s.p.Abilities().Pauser.PauseNode(ctx, id) },
		"UnpauseNode":   func() error { return s.p.Abilities().Pauser.UnpauseNode(ctx, id) },
		"CopyTo":        func() error { return s.p.CopyTo(ctx, id, "/", &bytes.Buffer{}) },
		"CopyFrom":      func() error { _, err := s.p.CopyFrom(ctx, id, "/"); return err },
		"Logs":          func() error { return s.p.Logs(ctx, id, provider.LogOptions{}, &bytes.Buffer{}) },
		"Exec":          func() error { return s.p.Exec(ctx, id, provider.Command{Args: []string{program.Path, "echo"}}) },
		"Remove":        func() error { return s.p.Remove(ctx, s.selector()) },
		"Leftovers":     func() error { _, err := s.p.Leftovers(ctx, s.selector()); return err },
	} {
		t.Run(name, func(t *testing.T) { s.wantIsOrUnable(t, call(), context.Canceled) })
	}
	if got := s.node(t, "a").State; got != provider.StateRunning {
		t.Errorf("the node is %s, want it untouched", got)
	}
}

// TestSharedVolumes checks that a shared volume outlives its node and can be removed only
// afterwards.
func (s *suite) TestSharedVolumes(t *testing.T) {
	engine, own := s.p.Abilities().Volumes, s.fresh(t, "SharedVolumes-volume")
	if why := provider.Lacks(engine); why != nil {
		wantIs(t, engine.RemoveUnused(t.Context(), "any"), why)
		return
	}
	want := func(count int) {
		t.Helper()
		if all, err := engine.Volumes(t.Context(), own.selector()); err != nil || len(all) != count {
			t.Errorf("volumes are %v and error %v, want %d", all, err, count)
		}
	}
	spec, name := s.spec("a"), s.prefix+"shared"
	spec.Shared = []provider.SharedVolume{{Volume: provider.Volume{Name: name, Labels: own.labels}, Path: "/shared"}}
	s.create(t, spec)
	s.do(t, engine.RemoveUnused(t.Context(), name))
	s.do(t, s.p.Remove(t.Context(), s.selector()))
	want(1)
	for range 2 {
		s.do(t, engine.RemoveUnused(t.Context(), name))
		want(0)
	}
}
