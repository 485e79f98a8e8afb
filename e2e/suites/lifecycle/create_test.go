package lifecycle_test

import (
	"encoding/json"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
	"github.com/kluster-project/kluster/internal/create"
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

var _ = Describe("kluster create --trace", harness.Short, func() {
	It("records spans for every step and every node", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "trace")
		file := filepath.Join(GinkgoT().TempDir(), "trace.json")
		k.Must(ctx, "create", "--name", name, "--control-planes", "1", "--workers", "1", "--trace", file)

		names := spanNames(file)
		for _, step := range create.Steps() {
			Expect(names["plan"]).To(ContainElement(step))
		}
		for _, node := range []string{name + "-control-plane-1", name + "-worker-1"} {
			Expect(names[node]).To(ContainElements("create", "copy files to it", "start", "wait until it has booted"), node)
		}
	})
})
