package providertest

import (
	"errors"
	"testing"

	"github.com/kluster-project/kluster/provider"
)

// TestRefusals checks that a provider that runs nodes as pods rejects host ports and host mounts,
// and leaves nothing behind.
func (s *suite) TestRefusals(t *testing.T) {
	ports, mounts := s.spec("a"), s.spec("b")
	ports.Ports, mounts.Mounts = []provider.Port{{NodePort: 80, HostPort: freePort(t)}}, []provider.Mount{{HostPath: t.TempDir(), Path: "/data"}}
	for _, spec := range []provider.NodeSpec{ports, mounts} {
		if _, err := s.p.CreateNode(t.Context(), spec); !errors.As(err, new(provider.Unable)) {
			t.Errorf("%s: got %v, want a provider.Unable", spec.Name, err)
		}
	}
	if left, err := s.p.Leftovers(t.Context(), s.selector()); err != nil || len(left) > 0 {
		t.Errorf("leftovers are %q and error %v, want none", left, err)
	}
}

// wantIsOrUnable is like wantIs, but also accepts an "unsupported" error for pausing or connecting.
func (s *suite) wantIsOrUnable(t *testing.T, err, kind error) {
	t.Helper()
	can := s.p.Abilities()
	if err == nil || !errors.Is(err, provider.Lacks(can.Pauser)) && !errors.Is(err, provider.Lacks(can.Connector)) {
		wantIs(t, err, kind)
	}
}
