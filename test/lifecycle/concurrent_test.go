package lifecycle_test

import (
	"cmp"
	"context"
	"os"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// together runs one kluster process per argument list, all concurrently.
func together(ctx context.Context, k *harness.Kluster, lists ...[]string) []harness.Result {
	results := make([]harness.Result, len(lists))
	var wg sync.WaitGroup
	for i, args := range lists {
		wg.Go(func() { results[i] = k.Run(ctx, args...) })
	}
	wg.Wait()
	return results
}

// whole repeatedly checks that a kubeconfig file is valid or absent, until stop is called.
func whole(file string) (stop func()) {
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer GinkgoRecover()
		defer close(ended)
		reads := 0
		for tick := time.NewTicker(time.Millisecond); ; reads++ {
			select {
			case <-done:
				tick.Stop()
				AddReportEntry("kubeconfig reads", reads)
				return
			case <-tick.C:
			}
			_, err := clientcmd.LoadFromFile(file)
			Expect(err).To(Or(Not(HaveOccurred()), MatchError(os.ErrNotExist)))
		}
	}()
	return func() { close(done); <-ended }
}

// keySums prints the checksum of every certificate and key on a node.
const keySums = "find /etc/kubernetes/pki /var/lib/kubelet/pki -type f -exec sha256sum {} +"

var _ = Describe("Four concurrent clusters", func() {
	It("are created in parallel, share no keys or addresses, and are deleted independently", func(ctx SpecContext) {
		k, e := harness.New(), engine(ctx)
		DeferCleanup(whole(k.Kubeconfig))
		var names []string
		var creates, deletes [][]string
		for range 4 {
			name := named(k, "four")
			names = append(names, name)
			creates = append(creates, []string{"create", "--name", name, "--nodes", "1"})
			deletes = append(deletes, []string{"delete", name})
		}
		for _, r := range together(ctx, k, creates...) {
			Expect(r.Code).To(Equal(0), r.String())
		}
		hosts, addrs, owners := map[string]bool{}, map[string]bool{}, map[string]string{}
		for _, name := range names {
			c, err := harness.Connect(k, name)
			Expect(err).NotTo(HaveOccurred(), "one kubeconfig should contain every cluster")
			Expect(c.NotReady(ctx)).To(BeEmpty())
			Expect(c.Nodes(ctx)).To(HaveLen(1))
			node, err := e.Inspect(ctx, name+"-control-plane-1")
			Expect(err).NotTo(HaveOccurred())
			hosts[c.Config.Host], addrs[node.Address] = true, true
			sums := strings.Split(strings.TrimSpace(c.MustExec(ctx, name+"-control-plane-1", "sh", "-c", keySums)), "\n")
			Expect(len(sums)).To(BeNumerically(">", 20))
			for _, line := range sums {
				sum, file, _ := strings.Cut(line, " ")
				Expect(cmp.Or(owners[sum], name)).To(Equal(name), "another cluster has%s too", file)
				owners[sum] = name
			}
		}
		Expect(hosts).To(HaveLen(4), "API ports")
		Expect(addrs).To(HaveLen(4), "addresses")
		Expect(k.Must(ctx, "get", "clusters", "-o", "name").Lines()).To(ContainElements(names))

		k.Must(ctx, "delete", names[0])
		expectNothingLeft(ctx, k, names[0])
		for _, name := range names[1:] {
			c, err := harness.Connect(k, name)
			Expect(err).NotTo(HaveOccurred())
			Expect(c.NotReady(ctx)).To(BeEmpty(), "the others are untouched")
		}
		for _, r := range together(ctx, k, deletes[1:]...) {
			Expect(r.Code).To(Equal(0), r.String())
		}
		for _, name := range names {
			expectNothingLeft(ctx, k, name)
		}
	})
})

var _ = Describe("Two concurrent creates with the same name", func() {
	It("create one cluster, which the failing command leaves intact", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "race")
		create := []string{"create", "--name", name, "--nodes", "1"}
		results := together(ctx, k, create, create)
		Expect([]int{results[0].Code, results[1].Code}).To(ConsistOf(0, 4), "%s\n%s", results[0], results[1])
		loser := results[0]
		if loser.Code == 0 {
			loser = results[1]
		}
		Expect(loser.Stderr).To(ContainSubstring(`"` + name + `" is being created by process`))
		c, err := harness.Connect(k, name)
		Expect(err).NotTo(HaveOccurred())
		Expect(c.NotReady(ctx)).To(BeEmpty())
		c.MustExec(ctx, name+"-control-plane-1", "true")

		third := k.Run(ctx, create...)
		Expect(third.Code).To(Equal(4), third.String())
		Expect(third.Stderr).To(And(ContainSubstring(name), ContainSubstring("kluster delete")))
		Expect(c.NotReady(ctx)).To(BeEmpty())
	})
})

var _ = Describe("A delete during another command", func() {
	It("aborts a create, which cleans up and reports why", harness.Timed, func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "race")
		p, err := k.Start(ctx, nil, "create", "--name", name, "--nodes", "1")
		Expect(err).NotTo(HaveOccurred())
		awaitMachines(ctx, name, 2) // the count includes the load balancer
		k.Must(ctx, "delete", name)
		r := p.Wait()
		Expect(r.Code).To(Equal(1), r.String())
		Expect(r.Stderr).To(ContainSubstring("was deleted while it was being created"))
		harness.WithinLimit("time until the create fails", r.Took, time.Minute)
		expectNothingLeft(ctx, k, name)
	})

	It("succeeds alongside a second delete, and does not damage a concurrent create", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "race")
		k.Create(ctx, name, "--nodes", "1")
		remove := []string{"delete", name}
		results := together(ctx, k, remove, remove, []string{"create", "--name", name, "--nodes", "1"})
		Expect(results[:2]).To(HaveEach(HaveField("Code", 0)))
		if results[2].Code != 0 { // the create started before the old cluster was deleted
			Expect(results[2].Stderr).To(ContainSubstring(name))
			expectNothingLeft(ctx, k, name)
			return
		}
		c, err := harness.Connect(k, name)
		Expect(err).NotTo(HaveOccurred())
		Expect(c.NotReady(ctx)).To(BeEmpty())
	})

	It("removes the cluster despite a concurrent start", harness.Timed, func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "race")
		k.Create(ctx, name, "--nodes", "1")
		k.Must(ctx, "stop", name)
		results := together(ctx, k, []string{"delete", name}, []string{"start", name})
		Expect(results[0].Code).To(Equal(0), results[0].String())
		harness.WithinLimit("time until the start exits", results[1].Took, time.Minute)
		expectNothingLeft(ctx, k, name)
	})
})
