// Package services_test reaches a single-node cluster from the host: through LoadBalancer Service
// addresses, host ports and an ingress controller.
package services_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestServices(t *testing.T) { harness.RunSuite(t, "kluster: Services, from the host") }

// c is the suite's cluster. A free host port forwards to port 80 of its LoadBalancer Services.
var c = harness.Shared("services", "--nodes", "1", "--port", "0:80")

// hostPort returns the host address that forwards to port 80 of the LoadBalancer Services.
func hostPort(ctx SpecContext) string {
	GinkgoHelper()
	lb, err := harness.SpecEngine(ctx).Inspect(ctx, c.Name+"-lb")
	Expect(err).NotTo(HaveOccurred())
	inside := fmt.Sprintf("%d/tcp", nodespec.FirstServicePort)
	Expect(lb.Ports).To(HaveKey(inside))
	return lb.Ports[inside]
}
