package chaos_test

import (
	"context"
	"fmt"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// ran holds the rows of this run.
var ran Findings

// publish adds a row to the report next to the binary under test, bin/chaos.json and bin/chaos.md.
// Rows from earlier runs are kept until they run again.
func publish(ctx context.Context, e *harness.Engine, row Row) {
	GinkgoHelper()
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	base := filepath.Join(filepath.Dir(bin), "chaos")
	report, err := Read(base + ".json")
	Expect(err).NotTo(HaveOccurred())
	report.Machine = machine(ctx, e)
	report.Put(row)
	report.Sort(names())
	ran.Put(row)
	Expect(report.Write(base)).To(Succeed())
	AddReportEntry("chaos: "+row.Name, fmt.Sprintf("%+v", row.Budgets))
}

// machine describes the host for the report.
func machine(ctx context.Context, e *harness.Engine) string {
	GinkgoHelper()
	info, err := e.API.Info(ctx)
	Expect(err).NotTo(HaveOccurred())
	return fmt.Sprintf("%d processors, %d GB, Linux %s, cgroup v%s, engine %s, Kubernetes %s, %d control planes",
		info.NCPU, info.MemTotal>>30, info.KernelVersion, info.CgroupVersion, info.ServerVersion, c.Summary.KubernetesVersion, nodes)
}
