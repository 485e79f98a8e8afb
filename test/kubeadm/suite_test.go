// Package kubeadm_test compares kluster's clusters, file by file and object by object, with one
// that "kubeadm init" and "kubeadm join" create from a minimal configuration. It then runs
// kubeadm's own commands on kluster's cluster.
package kubeadm_test

import (
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/provider/docker"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestKubeadm(t *testing.T) { harness.RunSuite(t, "kluster: the same as kubeadm") }

var shape = []string{"--control-planes", "3", "--workers", "1"}

var c = harness.Shared("parity", shape...)

var engine = harness.SpecEngine

// machines returns the provider that creates bare nodes. The provider is closed during cleanup.
func machines(ctx SpecContext) *docker.Provider {
	GinkgoHelper()
	p, err := docker.New(ctx)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(p.Close)
	return p
}
