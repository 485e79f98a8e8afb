// Package lifecycle_test creates and deletes clusters with invalid input, interrupts and races, and
// checks that nothing is left behind.
package lifecycle_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestLifecycle(t *testing.T) { harness.RunSuite(t, "kluster: create and delete") }

func init() { harness.GatherOnFailure() }

var engine = harness.SpecEngine

// named returns a new cluster name. The cluster is deleted when the spec ends, even if it is
// incomplete.
func named(k *harness.Kluster, kind string) string {
	name := harness.Name(kind)
	DeferCleanup(k.Delete, name)
	return name
}

// expectNothingLeft checks that the cluster is gone from both the engine and the kubeconfig file.
func expectNothingLeft(ctx SpecContext, k *harness.Kluster, name string) {
	GinkgoHelper()
	left, err := engine(ctx).Leftovers(ctx, name)
	Expect(err).NotTo(HaveOccurred())
	Expect(left).To(BeEmpty(), "in the engine")
	Expect(contexts(k)).NotTo(ContainElement("kluster-"+name), "in the kubeconfig")
}

// alone returns a Kluster with its own temporary directory and a marker in its environment, so that
// its files and processes can be identified.
func alone(name string) *harness.Kluster {
	GinkgoHelper()
	k := harness.New()
	k.Kubeconfig = filepath.Join(GinkgoT().TempDir(), "kubeconfig")
	k.Env = []string{"TMPDIR=" + GinkgoT().TempDir(), markVariable + "=" + name}
	return k
}

// markVariable is the environment variable that tags kluster and its children with a cluster name.
const markVariable = "KLUSTER_TEST_MARK"

// expectNoTrace is like expectNothingLeft, but also checks that no processes remain, and no files
// except the kubeconfig. k must have been created by the alone function.
func expectNoTrace(ctx SpecContext, k *harness.Kluster, name string) {
	GinkgoHelper()
	expectNothingLeft(ctx, k, name)
	temp, _ := strings.CutPrefix(k.Env[0], "TMPDIR=")
	Expect(files(temp)).To(BeEmpty(), "temporary files")
	Expect(files(filepath.Dir(k.Kubeconfig))).To(Or(BeEmpty(), HaveEach("kubeconfig")), "files beside the kubeconfig")
	Expect(processes(markVariable+"="+name)).To(BeEmpty(), "processes")
}

// files returns the names in a directory.
func files(dir string) []string {
	GinkgoHelper()
	entries, err := os.ReadDir(dir)
	Expect(err).NotTo(HaveOccurred())
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// processes returns the command lines of the processes whose environment contains the variable.
func processes(variable string) []string {
	GinkgoHelper()
	environments, err := filepath.Glob("/proc/[0-9]*/environ")
	Expect(err).NotTo(HaveOccurred())
	var found []string
	for _, path := range environments {
		text, err := os.ReadFile(path) // fails if the process has exited
		if err == nil && slices.Contains(strings.Split(string(text), "\x00"), variable) {
			line, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "cmdline"))
			found = append(found, strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return found
}

// contexts returns the names of the contexts, clusters and users in k's kubeconfig file. The file
// may be missing.
func contexts(k *harness.Kluster) []string {
	GinkgoHelper()
	cfg, err := clientcmd.LoadFromFile(k.Kubeconfig)
	if os.IsNotExist(err) {
		return nil
	}
	Expect(err).NotTo(HaveOccurred())
	var names []string
	for name := range cfg.Contexts {
		names = append(names, name)
	}
	for name := range cfg.Clusters {
		names = append(names, name)
	}
	for name := range cfg.AuthInfos {
		names = append(names, name)
	}
	return names
}

// awaitMachines waits until at least n of a cluster's containers are running.
func awaitMachines(ctx SpecContext, name string, n int) {
	GinkgoHelper()
	e := engine(ctx)
	Eventually(ctx, func(ctx context.Context) (int, error) {
		list, err := e.Containers(ctx, name)
		running := 0
		for _, found := range list {
			if found.Running {
				running++
			}
		}
		return running, err
	}).WithTimeout(3 * time.Minute).WithPolling(50 * time.Millisecond).Should(BeNumerically(">=", n))
}
