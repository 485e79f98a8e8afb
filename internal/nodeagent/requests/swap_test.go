//go:build linux

package requests

import (
	"context"
	"testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

const configTOML = "/etc/containerd/config.toml"

// generate writes config.toml as the node's agent does.
func (n *fakeNode) generate(text string) {
	n.t.Helper()
	n.must(edits.Restore(n.Root, edits.Generated(n.Root)))
	if !edits.IsEdited(n.Root, configTOML, edits.Generated(n.Root)) {
		n.write(configTOML, text)
	}
	n.write(edits.WrittenDir+configTOML, text)
}

func (n *fakeNode) swapTo(runtime, generated string) {
	n.t.Helper()
	before := n.do(agentapi.StepGenerated, agentapi.StepConfig)
	n.generate(generated)

	change := agentapi.FollowSwap{Before: before.Config.Current, Generated: before.Generated}
	change.To = agentapi.RuntimesOf(runtime, "")
	n.must(configFiles{n.Node}.followSwap(change))
}

func (n *fakeNode) resetConfig() {
	n.t.Helper()
	changed := n.do(agentapi.StepConfig).Config.Changed("saved")
	paths := xslices.Map(changed, func(f agentapi.File) string { return f.Path })
	n.must(mirror(configFiles{n.Node}.copyOf("saved"), n.Root, paths...))
}

func TestEditsAcrossSwapsAndResets(t *testing.T) {
	steps := map[string]func(*fakeNode){
		"edit":       func(n *fakeNode) { n.write(configTOML, n.text(configTOML)+" edit") },
		"checkpoint": func(n *fakeNode) { n.do(agentapi.StepSaveConfig.With("saved")) },
		"away":       func(n *fakeNode) { n.swapTo("cri-dockerd", "cri-dockerd") },
		"back":       func(n *fakeNode) { n.swapTo("containerd", "containerd") },
		"version":    func(n *fakeNode) { n.swapTo("containerd", "newer") },
		"old edit":   func(n *fakeNode) { n.write(edits.SavedDir+configTOML+"/DIGEST", "saved edit") },
		"reset":      (*fakeNode).resetConfig,
	}
	tests := []struct {
		name  string
		steps []string
		want  string
	}{
		{"no reset", []string{"edit", "away", "back"}, "containerd edit"},
		{"an old edit, and a reset while away", []string{"edit", "checkpoint", "away", "reset", "back"}, "containerd edit"},
		{"an old edit, and a reset when back", []string{"edit", "checkpoint", "away", "back", "reset"}, "containerd edit"},
		{"a checkpoint while away", []string{"edit", "away", "checkpoint", "back", "reset"}, "containerd edit"},
		{"a new edit, and a reset while away", []string{"checkpoint", "edit", "away", "reset", "back"}, "containerd"},
		{"a new edit, and a reset when back", []string{"checkpoint", "edit", "away", "back", "reset"}, "containerd"},
		{"another version", []string{"edit", "version"}, "containerd edit"},
		{"an old edit, and another version", []string{"edit", "checkpoint", "version", "reset"}, "containerd edit"},
		{"a new edit, and another version", []string{"checkpoint", "edit", "version", "reset"}, "newer"},
		{"another version after another runtime", []string{"edit", "checkpoint", "away", "version", "reset"}, "containerd edit"},
		{"an edit that an earlier release saved", []string{"away", "old edit", "checkpoint", "back", "reset"}, "saved edit"},
		{"an old and a new edit", []string{"edit", "checkpoint", "edit", "away", "back", "reset"}, "containerd edit"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := newFakeNode(t)
			n.generate("containerd")

			for _, step := range tt.steps {
				steps[step](n)
			}

			expect(t, configTOML, n.text(configTOML), tt.want)
		})
	}
}

func TestIsRateLimit(t *testing.T) {
	const image = "docker.io/envoyproxy/ratelimit:1"
	tests := []struct {
		name, message string
		want          bool
	}{
		{"containerd", `unexpected status from GET request to https://r/v2/envoyproxy/ratelimit: 429 Too Many Requests`, true},
		{"CRI-O", `reading manifest 1 in docker.io/envoyproxy/ratelimit: toomanyrequests: pull limit reached`, true},
		{"the image's name", `failed to resolve ` + image + `: not found`, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			expect(t, "is a rate limit", isRateLimit(image, tt.message), tt.want)
		})
	}
}

func TestCheckpointsGetThePullRecordsOfCopies(t *testing.T) {
	const (
		original = `{"imageRef": "a", "credentialMapping": {"r/app": {"kubernetesSecrets": [{"name": "s"}]}}}`
		copied   = `{"imageRef":"b","credentialMapping":{"r/app":{"kubernetesSecrets":[{"name":"s"}]}}}`
		newer    = `{"imageRef": "c", "credentialMapping": {"r/other": {"nodePodsAccessible": true}}}`
	)
	saved := map[string]string{"a": original}

	addCopiedPulls(saved, map[string]string{"a": original, "b": copied, "c": newer})

	expect(t, "records", saved, map[string]string{"a": original, "b": copied})
}

func TestDefaultOCI(t *testing.T) {
	tests := []struct{ name, runtime, output, want string }{
		{
			name: "kluster's wrapper", runtime: cri.CRIDockerd, want: cri.Crun,
			output: `{"DefaultRuntime": "kluster-crun", "Runtimes": {"kluster-crun": {"path": "/usr/local/sbin/kluster-oci-crun"}}}`,
		},
		{
			name: "an unknown binary", runtime: cri.CRIDockerd, want: "nvidia",
			output: `{"DefaultRuntime": "nvidia", "Runtimes": {"nvidia": {"path": "/usr/bin/nvidia-container-runtime"}}}`,
		},
		{
			name: "a handler that runs another binary", runtime: cri.CRIO, want: cri.Crun,
			output: "[crio.runtime]\ndefault_runtime = 'runc'\nruntimes.runc.runtime_path = '/opt/crun'",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := newFakeNode(t)
			n.Run = func(context.Context, ...string) (string, error) { return tt.output, nil }

			expect(t, "OCI runtime", n.do(agentapi.StepDefaultOCI.With(tt.runtime)).DefaultOCI, tt.want)
		})
	}
}
