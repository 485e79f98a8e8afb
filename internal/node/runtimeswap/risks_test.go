package runtimeswap

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

func TestDryRun(t *testing.T) {
	tests := []struct{ name, to, spec, want string }{
		{"the old socket", "cri-o", "volumes: [{hostPath: {path: /var/run/containerd/containerd.sock}}]", "belongs to containerd"},
		{"an old directory", "cri-o", "volumes: [{hostPath: {path: /var/lib/containerd/}}]", "belongs to containerd"},
		{"a socket of both runtimes", "cri-o", "volumes: [{hostPath: {path: /var/run/nri}}]", ""},
		{"another directory", "cri-o", "volumes: [{hostPath: {path: /var/lib/containerd-backup}}]", ""},
		{"a supported RuntimeClass", "cri-o", "runtimeClassName: crun", ""},
		{"a sandbox", "cri-o", "runtimeClassName: gvisor", `RuntimeClass "gvisor"`},
		{"no RuntimeClasses", "cri-dockerd", "runtimeClassName: crun", `RuntimeClass "crun"`},
		{"an image volume", "cri-dockerd", "volumes: [{name: v, image: {}}]", `image volume "v"`},
		{"a user namespace", "cri-dockerd", "hostUsers: false", "user namespace"},
		{"an emptyDir", "cri-o", "volumes: [{name: v, emptyDir: {}}]", `emptyDir volume "v"`},
		{"a digest", "cri-o", "containers: [{image: 'app@sha256:1'}]", "by digest"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			pod := clustertest.Pod("web", "c-2", "ReplicaSet")
			if err := yaml.Unmarshal([]byte(tt.spec), &pod.Spec); err != nil {
				t.Fatal(err)
			}
			s := newSwapping(t, clustertest.ThreeControlPlanes, pod, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}})
			before := s.state(t)

			planned, err := s.swap(t.Context(), Options{Runtime: tt.to, DryRun: true})
			if err != nil {
				t.Fatal(err)
			}

			got := strings.Join(xslices.Map(planned[1].Risks, func(r Risk) string { return r.Reason }), "; ")
			if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("got the risks %q, want %q", got, tt.want)
			}
			if after := s.state(t); after != before || len(s.Commands) > 0 || len(s.Evicted) > 0 {
				t.Errorf("got the commands %q, evictions %q and nodes\n%s\nwant no change", s.Commands, s.Evicted, after)
			}
		})
	}
}
