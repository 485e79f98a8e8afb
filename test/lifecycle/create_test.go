package lifecycle_test

import (
	"encoding/json"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// traceEvent is an event in the Chrome trace event format.
type traceEvent struct {
	Name, Ph string
	Ts, Dur  float64
	Tid      int
	Args     map[string]any
}

// spanNames returns the names of the spans in a trace file, keyed by lane (thread name).
func spanNames(file string) map[string][]string {
	GinkgoHelper()
	data, err := os.ReadFile(file)
	Expect(err).NotTo(HaveOccurred())
	var doc struct{ TraceEvents []traceEvent }
	Expect(json.Unmarshal(data, &doc)).To(Succeed())
	lanes, names := map[int]string{}, map[string][]string{}
	for _, e := range doc.TraceEvents {
		if e.Name == "thread_name" {
			lanes[e.Tid] = e.Args["name"].(string)
		}
	}
	for _, e := range doc.TraceEvents {
		if e.Ph != "X" && e.Ph != "i" {
			continue
		}
		Expect(e.Dur).To(BeNumerically(">=", 0), e.Name)
		names[lanes[e.Tid]] = append(names[lanes[e.Tid]], e.Name)
	}
	return names
}

var _ = Describe("kluster create", Ordered, ContinueOnFailure, func() {
	var c *harness.Cluster
	var traceFile string

	BeforeAll(func(ctx SpecContext) {
		k := harness.New()
		traceFile = filepath.Join(GinkgoT().TempDir(), "trace.json")
		c = k.Create(ctx, named(k, "create"), "--control-planes", "3", "--workers", "1", "--trace", traceFile)
	}, NodeTimeout(harness.CreateTimeout))

	It("returns when all nodes are Ready", func(ctx SpecContext) {
		Expect(c.Nodes(ctx)).To(HaveLen(4))
		Expect(c.NotReady(ctx)).To(BeEmpty())
	})

	It("describes the cluster with -o json", func(ctx SpecContext) {
		Expect(c.Summary).To(And(
			HaveField("Name", c.Name), HaveField("Context", "kluster-"+c.Name), HaveField("Kubeconfig", c.Kubeconfig),
			HaveField("Server", c.Config.Host), HaveField("Seconds", BeNumerically(">", 0)),
			HaveField("KubernetesVersion", c.Nodes(ctx)[0].Status.NodeInfo.KubeletVersion),
		))
		Expect(c.Summary.Nodes).To(ContainElement(And(
			HaveField("Name", c.Name+"-control-plane-1"), HaveField("Role", "control-plane"), HaveField("State", "running"))))
	})

	It("writes a kubeconfig with the cluster as its current context, and mode 0600", func() {
		stat, err := os.Stat(c.Kubeconfig)
		Expect(err).NotTo(HaveOccurred())
		Expect(stat.Mode().Perm()).To(Equal(os.FileMode(0o600)))
		cfg, err := clientcmd.LoadFromFile(c.Kubeconfig)
		Expect(err).NotTo(HaveOccurred())
		Expect(cfg.CurrentContext).To(Equal("kluster-" + c.Name))
		Expect(cfg.Clusters[cfg.Contexts[cfg.CurrentContext].Cluster].Server).To(HavePrefix("https://127.0.0.1:"))
	})

	It("records spans for every step and every node with --trace", func() {
		names := spanNames(traceFile)
		for _, step := range create.Steps() {
			Expect(names["plan"]).To(ContainElement(step))
		}
		for _, node := range []string{c.Name + "-control-plane-1", c.Name + "-worker-1"} {
			Expect(names[node]).To(ContainElements("create", "copy files to it", "start", "wait until it has booted"), node)
		}
	})
})
