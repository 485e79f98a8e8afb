// Package pool_test tests "kluster pool" and package klustertest.
package pool_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
	"github.com/kluster-project/kluster/klustertest"
)

func TestPool(t *testing.T) { harness.RunSuite(t, "kluster: pool") }

// privateConfig returns a configuration whose unique node label separates its pool from all others.
func privateConfig() string {
	return fmt.Sprintf(`apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- role: control-plane
  labels: {pool: %s}
`, harness.Name("pool"))
}

// privatePool returns the options for a pool of one cluster. The lines are added to its configuration.
func privatePool(k *harness.Kluster, lines ...string) klustertest.Options {
	config := harness.Config(privateConfig() + strings.Join(lines, "\n"))
	return klustertest.Options{ConfigFile: config[1], Size: 1, Engine: kluster.Options{Program: k.Bin}}
}

// deleteAfterwards deletes a pool's cluster when the spec or Ordered container ends.
func deleteAfterwards(k *harness.Kluster, name *string) {
	DeferCleanup(func(ctx context.Context) {
		if *name != "" {
			k.Must(ctx, "pool", "delete", *name, "--force")
		}
	})
}

func connect(k *harness.Kluster, name string, config *rest.Config) *harness.Cluster {
	GinkgoHelper()
	client, err := kubernetes.NewForConfig(config)
	Expect(err).NotTo(HaveOccurred())
	return &harness.Cluster{Kluster: k, Name: name, Config: config, Client: client}
}
