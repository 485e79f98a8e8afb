package runtimeswap

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

// answerAsContainerd1 lets a node have a schema 1 image, a handler with an old shim, and some deprecations.
func (s *swapping) answerAsContainerd1(deprecations string) {
	answers := map[string]string{
		"deprecations": deprecations,
		"images":       "docker.io/library/legacy:1\n",
		"info": `{"config": {"containerd": {"runtimes": {
			"old": {"runtimeType": "io.containerd.runc.v1"}, "new": {"runtimeType": "io.containerd.runc.v2"}}}}}`,
	}
	others := s.Fake.Handle
	s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		for word, answer := range answers {
			if slices.Contains(cmd.Args, word) {
				_, _ = io.WriteString(cmd.Stdout, answer)
				return 0
			}
		}
		return others(ctx, n, cmd)
	}
}

func TestARemovalThatIsInUseIsARisk(t *testing.T) {
	const oldCRI = `[{"id": "` + oldCRIDeprecation + `"}]`
	const socket = "volumes: [{name: v, hostPath: {path: /var/run/containerd/containerd.sock}}]"
	for _, tt := range []struct{ name, spec, deprecations, to, want string }{
		{name: "a schema 1 image", spec: "containers: [{image: 'legacy:1'}]", to: "containerd", want: "schema 1 image"},
		{name: "another image", spec: "containers: [{image: 'legacy:2'}]", to: "containerd"},
		{name: "a swap within version 1", spec: "containers: [{image: 'legacy:1'}]", to: "containerd@1.7.30"},
		{name: "a user of the socket", spec: socket, deprecations: oldCRI, to: "containerd@2.4", want: "CRI v1alpha2"},
		{
			name: "a user of its parent", spec: "volumes: [{name: v, hostPath: {path: /run}}]",
			deprecations: oldCRI, to: "containerd", want: "CRI v1alpha2",
		},
		{name: "the old API is not in use", spec: socket, to: "containerd"},
		{name: "a pod without the socket", spec: "{}", deprecations: oldCRI, to: "containerd"},
		{name: "an old shim", spec: "runtimeClassName: class-old", to: "containerd", want: "io.containerd.runc.v1"},
		{name: "a current shim", spec: "runtimeClassName: class-new", to: "containerd"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSwappingFrom(t, imageWith("v1.7.36"))
			s.answerAsContainerd1(tt.deprecations)
			pod := clustertest.Pod("app", "c-1", "ReplicaSet")
			pod.Spec = specOf(t, tt.spec)
			pod.Spec.NodeName = "c-1"
			add := s.Client.Tracker().Add
			err := errors.Join(add(pod), add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}))
			for _, handler := range []string{"old", "new"} {
				class := &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "class-" + handler}, Handler: handler}
				err = errors.Join(err, add(class))
			}

			planned, swapErr := s.swap(t.Context(), Options{Runtime: tt.to, DryRun: true})
			if err := errors.Join(err, swapErr); err != nil {
				t.Fatal(err)
			}

			got := strings.Join(xslices.Map(planned[0].Risks, func(r Risk) string { return r.Reason }), "; ")
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("got the risks %q, want %q", got, tt.want)
			}
		})
	}
}
