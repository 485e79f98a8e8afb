package pool_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/klustertest"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// TestParallel uses klustertest without Ginkgo. Each subtest creates the same ConfigMap, so it fails if
// its cluster is shared or dirty.
func TestParallel(t *testing.T) {
	if !harness.Enabled() || !ginkgo.Label().MatchesLabelFilter(ginkgo.GinkgoLabelFilter()) {
		t.Skip("only the release level runs this test")
	}
	options := klustertest.Options{ConfigFile: filepath.Join(t.TempDir(), "cluster.yaml"), Size: 2}
	if err := os.WriteFile(options.ConfigFile, []byte(privateConfig()), 0o600); err != nil {
		t.Fatal(err)
	}
	const tests = 6
	leased := make(chan string, tests)
	t.Cleanup(func() { deleteLeased(t, leased, options.Size) })
	for i := range tests {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			c := klustertest.Cluster(t, options)
			leased <- c.Name()
			configMaps := kubernetes.NewForConfigOrDie(c.Config).CoreV1().ConfigMaps(ns)
			if _, err := configMaps.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: named("mine")}, create); err != nil {
				t.Error(err)
			}
		})
	}
}

func deleteLeased(t *testing.T, leased chan string, size int) {
	t.Helper()
	close(leased)
	names := sets.New[string]()
	for name := range leased {
		names.Insert(name)
	}
	if len(names) > size {
		t.Errorf("a pool of %d has the clusters %v", size, sets.List(names))
	}
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	args := append([]string{"pool", "delete"}, sets.List(names)...)
	if out, err := exec.CommandContext(context.WithoutCancel(t.Context()), bin, args...).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
