package lifecycle_test

import (
	"errors"
	"os"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("kluster delete", func() {
	It("removes the whole cluster, is idempotent, and keeps other contexts", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "delete")
		other := clientcmdapi.NewConfig()
		other.Clusters["other"] = &clientcmdapi.Cluster{Server: "https://other.test:6443"}
		other.AuthInfos["other"] = &clientcmdapi.AuthInfo{Token: "t"}
		other.Contexts["other"] = &clientcmdapi.Context{Cluster: "other", AuthInfo: "other"}
		other.CurrentContext = "other"
		Expect(clientcmd.WriteToFile(*other, k.Kubeconfig)).To(Succeed())

		k.Create(ctx, name, "--nodes", "1")
		Expect(contexts(k)).To(ContainElements("other", "kluster-"+name))
		stat, err := os.Stat(k.Kubeconfig)
		Expect(err).NotTo(HaveOccurred())
		Expect(stat.Mode().Perm()).To(Equal(os.FileMode(0o600)))

		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
		Expect(contexts(k)).To(HaveEach("other"))
		k.Must(ctx, "delete", name)
	})

	It("removes what is left of a cluster whose containers are gone", func(ctx SpecContext) {
		k, e := harness.New(), engine(ctx)
		name := named(k, "remains")
		k.Create(ctx, name, "--nodes", "1")
		list, err := e.Containers(ctx, name)
		Expect(err).NotTo(HaveOccurred())
		for _, found := range list {
			Expect(e.Remove(ctx, found.Name)).To(Succeed())
		}
		Expect(e.Leftovers(ctx, name)).NotTo(BeEmpty(), "the network and the volumes")
		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
	})

	It("refuses commands on a stopped cluster at once, and leaves the user's containers on its network working", func(ctx SpecContext) {
		k, e := harness.New(), engine(ctx)
		name := named(k, "guests")
		k.Create(ctx, name, "--nodes", "1")
		node, err := e.API.ContainerInspect(ctx, name+"-lb")
		Expect(err).NotTo(HaveOccurred())
		connected := createGuests(ctx, e, node.Image, network.NetworkBridge)
		for _, guest := range connected {
			Expect(e.API.NetworkConnect(ctx, name, guest, nil)).To(Succeed())
		}
		createdOnIt := createGuests(ctx, e, node.Image, name)

		k.Must(ctx, "stop", name)
		r := k.Run(ctx, "addon", "list", "--cluster", name)
		Expect(r).To(And(HaveField("Code", 4), HaveField("Stderr", ContainSubstring("kluster start "+name))))
		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
		for _, guest := range connected {
			Expect(e.Restart(ctx, guest)).To(Succeed())
		}
		running, err := e.API.ContainerInspect(ctx, createdOnIt[0])
		Expect(err).NotTo(HaveOccurred())
		Expect(running.State.Running).To(BeTrue())

		By("restarting the others beside a new network of that name, without which Docker 29 refuses to")
		Expect(e.API.NetworkCreate(ctx, name, network.CreateOptions{})).Error().To(Succeed())
		DeferCleanup(e.API.NetworkRemove, name)
		for _, guest := range createdOnIt {
			Expect(e.Restart(ctx, guest)).To(Succeed())
		}
	})

	It("succeeds when the cluster does not exist", func(ctx SpecContext) {
		harness.New().Must(ctx, "delete", harness.Name("none"))
	})
})

// createGuests returns a running, a stopped and a new container of the user's on a network.
func createGuests(ctx SpecContext, e *harness.Engine, image, networkName string) []string {
	GinkgoHelper()
	config := &container.Config{Image: image, Entrypoint: []string{"sleep", "infinity"}, StopSignal: "SIGKILL"}
	host := &container.HostConfig{NetworkMode: container.NetworkMode(networkName)}
	guests := []string{harness.Name("running"), harness.Name("stopped"), harness.Name("new")}
	for _, guest := range guests {
		Expect(e.API.ContainerCreate(ctx, config, host, nil, nil, guest)).Error().To(Succeed())
		DeferCleanup(e.Remove, guest)
	}
	Expect(errors.Join(e.Start(ctx, guests[0]), e.Start(ctx, guests[1]), e.Stop(ctx, guests[1]))).To(Succeed())
	return guests
}
