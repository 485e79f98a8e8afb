package create

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestImageThatWouldIgnorePatchesIsRefused(t *testing.T) {
	tests := []struct{ name, file, want string }{
		{"of a node", "nodes: [{patches: {crio: ['crio.log_dir = \"/a\"']}}]", "patches.crio"},
		{"of the cluster", "patches: {docker: {debug: true}}", "patches.docker"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			const old = "kluster/node:old"
			l, opt := labFor(t, "image: "+old+"\n"+tt.file)
			clustertest.Hold(t, l.Fake, old, clustertest.Booted, nodespec.Manifest{
				Kubernetes: "v1.36.3", Runtimes: []string{"containerd"}, Components: []nodespec.ComponentRecord{{Name: "runc"}},
			})

			_, err := Run(t.Context(), l.Env(t, l), opt)

			want := "does not support " + tt.want
			if failure.Code(err) != failure.CodeHost || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v with status %d, want %q with status %d", err, failure.Code(err), want, failure.CodeHost)
			}
			l.CheckGone(t, opt.Config.Name)
		})
	}
}

func TestIgnoredPatchesAreNoted(t *testing.T) {
	l, opt := labFor(t, "runtime: cri-o\npatches: {docker: {debug: true}, crio: ['crio.log_dir = \"/a\"']}")

	created, err := Run(t.Context(), l.Env(t, l), opt)
	if err != nil {
		t.Fatal(err)
	}

	got := slices.DeleteFunc(created.Notes, func(note string) bool { return !strings.Contains(note, "patches") })
	want := []string{"Docker Engine configuration patches are ignored on nodes that use cri-o"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
