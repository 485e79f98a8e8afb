package create

import (
	"context"
	"testing"
)

func TestOnlyARealCreatePullsANodesImage(t *testing.T) {
	const ref = "registry.example/team/node:1"
	l, opt := labFor(t, "image: "+fullImage+"\nnodes: [{role: control-plane, image: '"+ref+"'}]")
	pulls := 0
	l.Fake.Pull = func(ctx context.Context, pulled string) error {
		pulls++
		return l.Fake.TagImage(ctx, fullImage, pulled)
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
