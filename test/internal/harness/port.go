package harness

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/testutil/testport"
)

// FreePort returns a host port that is reserved for the current spec, or for the container if it is
// called in BeforeAll.
func FreePort() int {
	ginkgo.GinkgoHelper()
	ctx, cancel := context.WithCancel(context.Background())
	ginkgo.DeferCleanup(cancel)
	port, err := testport.Reserve(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return port
}
