package cli

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// offlineDeps returns dependencies that cannot reach a container engine or change the host.
func offlineDeps() command.Deps {
	deps := RealDeps()
	deps.Connect = func(context.Context, string) (provider.Provider, error) { return nil, provider.ErrUnavailable }
	deps.Reach = nil
	deps.IsCutOff = nil
	return deps
}

// quietApp returns an app that discards its output.
func quietApp() *app {
	return newApp(command.Streams{Out: io.Discard, Err: io.Discard}, offlineDeps())
}

func TestCreateFlags(t *testing.T) {
	three, none, yes := 3, 0, true
	tests := map[string]struct {
		args []string
		want createOptions
	}{
		"nothing": {nil, createOptions{wait: 5 * time.Minute}},
		"all": {
			[]string{
				"--name=x", "--nodes=3", "--control-planes=3", "--workers=0", "--config=f", "--image=i",
				"--kubernetes-version=v1.35.4", "--kubeconfig=k", "--wait=1m", "--retain", "--ephemeral", "--hardened", "-ojson",
				"--cni=none", "--registry", "--cache=docker.io", "--cache=a.example=http://b.example",
			},
			createOptions{
				flags: clusterconfig.Flags{
					Name: "x", Image: "i", KubernetesVersion: "v1.35.4", Nodes: &three, ControlPlanes: &three, Workers: &none,
					Fields:   v1alpha1.Cluster{Ephemeral: &yes, Hardened: &yes, Networking: v1alpha1.Networking{CNI: "none"}},
					Registry: true, Caches: []string{"docker.io", "a.example=http://b.example"},
				},
				file: "f", kubeconfig: "k", wait: time.Minute, retain: true,
			},
		},
		"the word cluster": {[]string{"cluster", "--name=x"}, createOptions{flags: clusterconfig.Flags{Name: "x"}, wait: 5 * time.Minute}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var got *createOptions
			cmd := newCreateCmd(quietApp(), func(_ context.Context, _ *app, o *createOptions) error {
				got = o
				return nil
			})
			cmd.SetArgs(command.ListOf(test.args)) // with nil, cobra would use os.Args
			if err := cmd.ExecuteContext(t.Context()); err != nil {
				t.Fatal(err)
			}
			opt := cmp.Options{cmp.AllowUnexported(createOptions{}), cmpopts.IgnoreFields(createOptions{}, "output")}
			if diff := cmp.Diff(&test.want, got, opt); diff != "" {
				t.Errorf("options (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDeleteFlags(t *testing.T) {
	tests := map[string]struct {
		args []string
		want deleteOptions
	}{
		"nothing":       {nil, deleteOptions{}},
		"a name":        {[]string{"x"}, deleteOptions{name: "x"}},
		"kind's syntax": {[]string{"cluster", "--name", "x"}, deleteOptions{name: "x"}},
		"--cluster":     {[]string{"--cluster", "x", "--kubeconfig", "k"}, deleteOptions{name: "x", kubeconfig: "k"}},
		"same twice":    {[]string{"--cluster", "x", "x"}, deleteOptions{name: "x"}},
		"two names":     {[]string{"x", "y"}, deleteOptions{name: "x", more: []string{"y"}}},
		"all":           {[]string{"--all"}, deleteOptions{all: true}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var got deleteOptions
			cmd := newDeleteCmd(quietApp(), func(_ context.Context, _ *app, o *deleteOptions) error {
				got = *o
				return nil
			})
			addAliases(cmd)
			cmd.SetArgs(command.ListOf(test.args)) // with nil, cobra would use os.Args
			if err := cmd.ExecuteContext(t.Context()); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, got, cmp.AllowUnexported(deleteOptions{}), cmpopts.IgnoreFields(deleteOptions{}, "output")); diff != "" {
				t.Errorf("options (-want +got):\n%s", diff)
			}
		})
	}
}

func TestSameMinor(t *testing.T) {
	tests := []struct {
		a, b string
		want bool
	}{
		{"v1.36.3", "v1.36.0", true},
		{"v1.36.3", "v1.35.3", false},
		{"", "v1.36.3", false},
		{"v1.36.3", "", false},
		{"v1.36.3-beta.1", "v1.36.3", true},
	}
	for _, test := range tests {
		if got := sameMinor(test.a, test.b); got != test.want {
			t.Errorf("sameMinor(%q, %q) = %v", test.a, test.b, got)
		}
	}
}
