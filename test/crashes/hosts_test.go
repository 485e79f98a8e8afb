package crashes_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// onAnotherHost returns a kluster that appears to run on another host, because it sees a different
// boot ID. It requires root.
func onAnotherHost(k *harness.Kluster) *harness.Kluster {
	GinkgoHelper()
	dir, other := GinkgoT().TempDir(), *k
	other.Bin = filepath.Join(dir, "kluster")
	script := fmt.Sprintf(`#!/bin/sh
exec unshare --mount sh -c 'mount --bind %s/boot_id /proc/sys/kernel/random/boot_id && exec %s "$@"' kluster "$@"
`, dir, k.Bin)
	Expect(os.WriteFile(filepath.Join(dir, "boot_id"), []byte(rand.Text()), 0o600)).To(Succeed())
	Expect(os.WriteFile(other.Bin, []byte(script), 0o700)).To(Succeed())
	return &other
}

// hold starts a command on a simulated second host, and returns once the command has paused at the
// given step.
func hold(ctx context.Context, k *harness.Kluster, step string, args ...string) (p *harness.Process, release func() harness.Result) {
	GinkgoHelper()
	file := filepath.Join(GinkgoT().TempDir(), "held")
	p = must(onAnotherHost(k.HeldAt(step, file)).Start(ctx, nil, args...))
	Eventually(ctx, file).WithTimeout(harness.CreateTimeout).Should(BeAnExistingFile())
	return p, func() harness.Result {
		Expect(os.Remove(file)).To(Succeed())
		return p.Wait()
	}
}

// renewed is long enough for a lease to expire unless it is renewed.
const renewed = clusterlock.LeaseTime + 10*time.Second

var _ = Describe("Two hosts that share a container engine", Ordered, func() {
	var k *harness.Kluster
	var name, holder string
	BeforeAll(func(ctx SpecContext) {
		k, name, holder = harness.SuiteKluster(), harness.Name("hosts"), "@"+must(os.Hostname())
		DeferCleanup(k.Delete, name)
		k.Must(ctx, "build", "node-image", "--kubernetes-version", oldVersion) // this can take longer than hold waits
	})
	keepsRefusing := func(ctx context.Context, args ...string) {
		GinkgoHelper()
		Consistently(ctx, func() harness.Result { return k.Run(ctx, args...) }, renewed, 10*time.Second).Should(refuse(holder))
	}

	It("do not disturb a create", func(ctx SpecContext) {
		_, release := hold(ctx, k, "kubeconfig", "create", "--name", name, "--workers", "1", "--kubernetes-version", oldVersion)
		keepsRefusing(ctx, "create", "--name", name, "--kubernetes-version", oldVersion)
		Expect(release()).To(HaveField("Code", 0))
	})

	It("do not disturb a fault", func(ctx SpecContext) {
		other := onAnotherHost(k)
		other.Must(ctx, "fault", "pause", name+"-worker-1", "--for", "10m", "--detach")
		Consistently(ctx, func() string { return k.Must(ctx, "get", "nodes", "--cluster", name).Stdout }, renewed, 10*time.Second).Should(ContainSubstring("paused"))
		other.Must(ctx, "fault", "clear", "--all", "--cluster", name)
		k.Must(ctx, "start", name)
	})

	It("do not disturb a snapshot", func(ctx SpecContext) {
		_, release := hold(ctx, k, "writing", "snapshot", "save", name, "--cluster", name)
		keepsRefusing(ctx, "snapshot", "save", "other", "--cluster", name)
		k.Must(ctx, "snapshot", "list")
		Expect(release()).To(HaveField("Code", 0))
		k.Must(ctx, "snapshot", "delete", name)
	})

	It("do not disturb an upgrade, and take it over when its lease has expired", func(ctx SpecContext) {
		upgrade := []string{"upgrade", "--cluster", name, "--to", newVersion, "--timeout", "15m"}
		p, _ := hold(ctx, k, "kubeadm", upgrade...)
		keepsRefusing(ctx, "stop", name)
		Expect(k.Run(ctx, "delete", name)).To(refuse(holder))
		Expect(p.Signal(syscall.SIGKILL)).To(Succeed())
		Expect(p.Wait()).To(HaveField("Code", -1))
		Expect(k.Run(ctx, upgrade...)).To(refuse("lease expires"))
		Eventually(ctx, func() harness.Result { return k.Run(ctx, upgrade...) }, 20*time.Minute, 5*time.Second).Should(HaveField("Code", 0))
	})
})
