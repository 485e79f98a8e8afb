package setup

import (
	"context"
	"testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/provider"
)

func TestEngineSelection(t *testing.T) {
	for _, test := range []struct{ flag, own, kind, want string }{
		{"", "", "", ""},
		{"", "", "nerdctl", ""},
		{"", "", "podman", "podman"},
		{"", "docker", "podman", "docker"},
		{"podman", "docker", "", "podman"},
		{"kubernetes", "podman", "", "podman"},
	} {
		t.Setenv(provider.Variable, test.own)
		t.Setenv(KindVariable, test.kind)
		got := "no call"
		_, err := Target{Provider: test.flag, EngineOnly: true}.Connect(t.Context(), status.Discard, func(_ context.Context, name string) (provider.Provider, error) {
			got = name
			return nil, nil
		})
		if err != nil || got != test.want {
			t.Errorf("%+v: got %q, %v", test, got, err)
		}
	}
}
