//go:build linux

package reset

import (
	"testing"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const configTOML = "/etc/containerd/config.toml"

// generate replaces config.toml like the agent of an earlier release, which drops edits.
func (n *fakeNode) generate(text string) {
	n.t.Helper()
	n.write(configTOML, text)
	n.write(edits.WrittenDir+configTOML, text)
}

func (n *fakeNode) swapTo(runtime string) {
	n.t.Helper()
	before := n.do(agentapi.StepSaveEdits, agentapi.StepConfig)
	n.generate(runtime)
	n.do(agentapi.StepRestoreEdits)

	change := agentapi.FollowSwap{Before: before.Config.Current, Generated: before.Edits.Generated}
	change.To = agentapi.RuntimesOf(runtime, "")
	n.must(configFiles{n.Node}.followSwap(change))
}

// changeVersion generates another text, and keeps an edited file.
func (n *fakeNode) changeVersion() {
	n.t.Helper()
	before := n.do(agentapi.StepSaveEdits, agentapi.StepConfig)
	runtimes := agentapi.RuntimesOf("containerd", "")
	n.must(edits.Regenerate(n.Root, edits.Setup{Runtimes: runtimes, Version: "newer"}, runtimes, func() error {
		n.generate("newer")
		return nil
	}))

	change := agentapi.FollowSwap{Before: before.Config.Current, Generated: before.Edits.Generated}
	change.Swap = agentapi.Swap{From: runtimes, To: runtimes}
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
		"away":       func(n *fakeNode) { n.swapTo("cri-dockerd") },
		"back":       func(n *fakeNode) { n.swapTo("containerd") },
		"version":    (*fakeNode).changeVersion,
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

func TestIsPulled(t *testing.T) {
	const name, digest = "docker.io/team/app:1", "team/app@sha256:" + "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	const records = pullsDir + "/record"
	recordOf := func(ref, repository string) string {
		return `{"imageRef": "` + ref + `", "credentialMapping": {"` + repository + `": {"nodePodsAccessible": true}}}`
	}
	tests := []struct {
		name    string
		files   map[string]string
		digests []string
		want    bool
	}{
		{"the kubelet's record", map[string]string{records: recordOf("id", "team/app")}, nil, true},
		{"a record by digest", map[string]string{records: recordOf(digest, "docker.io/team/app")}, []string{digest}, true},
		{"loaded over a pulled build", map[string]string{records: recordOf("older", "team/app")}, []string{digest}, false},
		{"pulled under another name", map[string]string{records: recordOf("id", "team/other")}, nil, false},
		{"a mirror", map[string]string{
			records: recordOf("id", "team/app"), nodespec.MirrorsDir + "/a.json": `[{"of": "docker.io"}]`,
		}, nil, true},
		{"the copy of a swap", map[string]string{swapPullsFile: `{"images": {"` + name + `": "id"}}`}, nil, true},
		{"loaded over such a copy", map[string]string{swapPullsFile: `{"images": {"` + name + `": "older"}}`}, nil, false},
		{"a digest and an old kubelet", nil, []string{digest}, true},
		{"no digest and an old kubelet", nil, nil, false},
		{"preloaded and an old kubelet", map[string]string{
			nodespec.ManifestFile: `{"images": [{"ref": "` + name + `"}]}`,
		}, []string{digest}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := newFakeNode(t)
			for file, text := range tt.files {
				n.write(file, text)
			}

			got := n.readOrigins().isPulled(name, &runtimeapi.Image{Id: "id", RepoDigests: tt.digests})

			expect(t, "is pulled", got, tt.want)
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
