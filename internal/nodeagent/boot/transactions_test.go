package boot

import (
	"errors"
	"testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/transaction"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestABootUndoesALocalBuildButFinishesARestart(t *testing.T) {
	m := &Machine{Root: t.TempDir()}
	scheduler, etcd := agentapi.Scheduler, agentapi.EtcdServer
	build := agentapi.Install{Edits: []agentapi.Edit{agentapi.Write(agentapi.NextManifest(etcd), []byte("build"), 0o600)}}
	err := errors.Join(
		m.write(agentapi.Manifest(etcd), "stock", 0o600),
		m.write(agentapi.NextManifest(scheduler), "next", 0o600),
		m.write(agentapi.Manifest(agentapi.TestPod), "test", 0o600),
		transaction.Of(m.Root, agentapi.BuildTransaction).Install(build),
	)
	if err != nil {
		t.Fatal(err)
	}

	steps := xslices.Filter(Steps, func(s Step) bool { return s.Name == "transactions" || s.Name == "manifests" })
	if err := Run(t.Context(), m, steps); err != nil {
		t.Fatal(err)
	}

	for pod, want := range map[string]string{etcd: "stock", scheduler: "next", agentapi.TestPod: ""} {
		if got := m.readOrEmpty(agentapi.Manifest(pod)); got != want {
			t.Errorf("got the manifest %q for %s, want %q", got, pod, want)
		}
	}
}
