package load

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

func TestPullMissing(t *testing.T) {
	outage := errors.New("503 Service Unavailable")
	for name, test := range map[string]struct {
		refs    []string
		offline string
		results []error // of all expected attempts
		code    int
	}{
		"present":      {refs: []string{clustertest.Image}},
		"short outage": {refs: []string{"app:1"}, results: []error{outage, outage, nil}},
		"long outage":  {refs: []string{"app:1"}, results: []error{outage, outage, outage, outage}, code: 1},
		"unknown":      {refs: []string{"app:1"}, results: []error{provider.ErrNotFound}, code: failure.CodeUsage},
		"invalid name": {refs: []string{"app:1", "App"}, code: failure.CodeUsage},
		"offline":      {refs: []string{"app:1"}, offline: "1", code: failure.CodeHost},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				engine := clustertest.Engine(t)
				attempts := 0
				engine.Pull = func(context.Context, string) error {
					attempts++
					return test.results[attempts-1]
				}
				env := clustertest.Env(t, engine)
				env.LookupEnv = func(name string) (string, bool) {
					return map[string]string{"KLUSTER_OFFLINE": test.offline}[name], true
				}
				err := PullMissing(t.Context(), env, test.refs)
				if failure.Code(err) != test.code || attempts != len(test.results) {
					t.Errorf("got %v after %d attempts, want status %d after %d", err, attempts, test.code, len(test.results))
				}
			})
		})
	}
}

func TestDigestNamesByRuntime(t *testing.T) {
	digest := "docker.io/library/app@sha256:" + strings.Repeat("a", 64)
	const tag = "docker.io/library/app:1"
	for _, test := range []struct {
		runtime, name string
		want          []string // nil if the load is refused
	}{
		{"containerd", tag, []string{tag, digest}},
		{"containerd", digest, []string{digest}},
		{"cri-o", tag, []string{tag}},
		{"cri-o", digest, nil},
		{"cri-dockerd", digest, nil},
	} {
		runtime, err := cri.Get(test.runtime)
		if err != nil {
			t.Fatal(err)
		}
		img := &imagestream.Image{Names: []string{test.name}, Digests: []string{digest}}
		l := &loader{src: &engineSource{images: []*imagestream.Image{img}}, targets: []*target{{runtime: runtime}}}
		addDigestNames(l.src)
		err = l.dropDigestNames()
		if test.want == nil && (failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), test.runtime)) {
			t.Errorf("%+v: got %v, want a refusal that names the runtime", test, err)
		}
		if test.want != nil && (err != nil || !slices.Equal(img.Names, test.want)) {
			t.Errorf("%+v: got %v, %v", test, img.Names, err)
		}
	}
}
