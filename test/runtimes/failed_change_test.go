package runtimes_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// expectWarning runs a command that must succeed on a cluster with a failed change, and say what to do.
func (m *made) expectWarning(ctx context.Context, nextStep string, args ...string) {
	GinkgoHelper()
	r := m.Must(ctx, args...)
	GinkgoWriter.Print(r.Stderr)
	Expect(r.Stderr).To(And(ContainSubstring("is out of service after a failed"), ContainSubstring(nextStep)), "kluster %v", args)
	Expect(r.Stderr).NotTo(MatchRegexp(`cluster \S+ is (already )?ready`))
}

func (m *made) expectInService(ctx context.Context) {
	GinkgoHelper()
	Expect(m.Must(ctx, "checkpoint", "--cluster", m.Name).Stderr).NotTo(ContainSubstring("warning"))
	m.Deploy(ctx, m.ns, m.script("afterwards", "sleep 3600"))
}

var _ = It("A swap whose rollback fails leaves a cluster that a reset repairs", ofVerdicts, func(ctx SpecContext) {
	m := create(ctx, "")
	m.Must(ctx, "checkpoint", "--cluster", m.Name)
	// The check before the drain cannot see this.
	const breakStart = `printf '[Service]\nExecStartPre=/bin/false\n' >/etc/systemd/system/containerd.service.d/typo.conf`
	m.MustExec(ctx, m.Nodes(ctx)[0].Name, "sh", "-c", breakStart)

	r := m.Run(ctx, way{to: "containerd@1.7"}.swap(m.Name, "--all")...)

	GinkgoWriter.Print(r.Stderr)
	Expect(r.Code).To(Equal(1), r.String())
	Expect(r.Stderr).To(ContainSubstring("kluster reset"))
	m.expectWarning(ctx, "kluster reset", "start", m.Name)
	m.expectWarning(ctx, "kluster reset", "export", "logs", "--cluster", m.Name, filepath.Join(GinkgoT().TempDir(), "logs"))
	reset := m.Must(ctx, "reset", "--cluster", m.Name)
	Expect(reset.Stderr).To(MatchRegexp(`(?s)Repairing nodes.*Recovering`))
	Expect(reset.Stderr).NotTo(ContainSubstring("out of service"), "the first recovery should succeed")
	m.expectInService(ctx)
}, createLimit)

var _ = It("An upgrade that fails for good leaves a cluster that says what to do", ofVerdicts, func(ctx SpecContext) {
	const removedGate = "SidecarContainers"
	m := create(ctx, fmt.Sprintf(`apiVersion: kluster.dev/v1alpha1
kind: Cluster
kubernetesVersion: v1.36
patches:
  kubelet: {featureGates: {%s: true}}
`, removedGate))
	version := m.Nodes(ctx)[0].Status.NodeInfo.KubeletVersion
	goBack := "kluster upgrade --cluster " + m.Name + " --to " + version

	r := m.Run(ctx, "upgrade", "--cluster", m.Name, "--to", "v1.37")

	GinkgoWriter.Print(r.Stderr)
	Expect(r.Code).To(Equal(1), r.String())
	Expect(r.Stderr).To(And(ContainSubstring("waiting for the node"), ContainSubstring("kluster export logs"), ContainSubstring(goBack)))
	dir := GinkgoT().TempDir()
	m.expectWarning(ctx, goBack, "export", "logs", "--cluster", m.Name, filepath.Join(dir, "logs"))
	Expect(exec.CommandContext(ctx, "grep", "-rq", "unrecognized feature gate: "+removedGate, dir).Run()).To(Succeed())
	m.expectWarning(ctx, goBack, "snapshot", "save", "failed", "--cluster", m.Name, "--to", filepath.Join(dir, "failed.kluster"))
	m.expectWarning(ctx, goBack, "stop", m.Name)
	m.expectWarning(ctx, goBack, "start", m.Name)

	m.Must(ctx, strings.Fields(goBack)[1:]...)
	Expect(m.Nodes(ctx)[0].Status.NodeInfo.KubeletVersion).To(Equal(version))
	m.expectInService(ctx)
}, createLimit)
