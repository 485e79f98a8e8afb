package harness

import (
	"context"
	"encoding/json"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// Shared declares a cluster that all specs in the suite share. Ginkgo's first parallel process
// creates it before the first spec and deletes it after the last. Logs are collected when a spec
// fails. Call Shared once, at package level. The returned Cluster is filled in before the specs
// run.
func Shared(kind string, createArgs ...string) *Cluster {
	return share(func(ctx context.Context) *Cluster {
		k, name := SuiteKluster(), Name(kind)
		ginkgo.DeferCleanup(k.Delete, name)
		return k.Create(ctx, name, createArgs...)
	})
}

// SharedLease is like Shared, but leases the cluster.
func SharedLease(nodes int) *Cluster {
	return share(func(ctx context.Context) *Cluster { return Lease(ctx, nodes) })
}

func share(get func(context.Context) *Cluster) *Cluster {
	type address struct {
		Bin, Kubeconfig, Name string
		Summary               Summary
	}
	shared := &Cluster{}
	ginkgo.SynchronizedBeforeSuite(func(ctx ginkgo.SpecContext) []byte {
		c := get(ctx)
		b, err := json.Marshal(address{Bin: c.Bin, Kubeconfig: c.Kubeconfig, Name: c.Name, Summary: c.Summary})
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
		return b
	}, func(_ ginkgo.SpecContext, b []byte) {
		var a address
		gomega.Expect(json.Unmarshal(b, &a)).To(gomega.Succeed())
		c, err := Connect(&Kluster{Bin: a.Bin, Kubeconfig: a.Kubeconfig}, a.Name)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
		*shared = *c
		shared.Summary = a.Summary
	}, ginkgo.NodeTimeout(CreateTimeout))
	GatherOnFailure()
	return shared
}
