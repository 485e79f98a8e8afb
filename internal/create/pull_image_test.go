package create

import (
	"context"
	"testing"

	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

func TestOnlyARealCreatePullsANodesImage(t *testing.T) {
	const ref = "registry.example/team/node:1"
	l, opt := labFor(t, "image: "+fullImage+"\nnodes: [{role: control-plane, image: '"+ref+"'}]")
	pulls := 0
	l.Fake.Pull = func(_ context.Context, pulled string) error {
		pulls++
		clustertest.Hold(t, l.Fake, pulled, clustertest.Booted, clustertest.Manifest("v1.36.3"))
		return nil
	}
	env := l.Env(t, l)
	if err := Check(t.Context(), env, opt); err != nil || pulls != 0 {
		t.Fatalf("dry run: got %v after %d pulls, want success without any", err, pulls)
	}
	summary, err := Run(t.Context(), env, opt)
	if err != nil {
		t.Fatal(err)
	}
	if got := summary.Nodes[0].Image; got != ref || pulls != 1 {
		t.Errorf("got image %s after %d pulls, want %s after one", got, pulls, ref)
	}
}
