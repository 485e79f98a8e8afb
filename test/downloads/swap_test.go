package downloads_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// diskUsage returns the bytes that the engine and the cache take.
func (h *host) diskUsage(ctx context.Context) int64 {
	GinkgoHelper()
	out, _ := exec.CommandContext(ctx, "du", "--summarize", "--one-file-system", "--block-size=1", h.Dir).Output() // files come and go
	size, _, _ := strings.Cut(string(out), "\t")
	used, err := strconv.ParseInt(size, 10, 64)
	Expect(err).NotTo(HaveOccurred())
	return used
}

// swapCost is what the first and a later swap to CRI-O take.
type swapCost struct {
	bytes        int64
	first, later time.Duration
	requests     []string
}

func measureSwaps(ctx context.Context, binary string) swapCost {
	GinkgoHelper()
	h := newHost(ctx, "cri-o")
	h.useBinary(binary)
	c := h.create(ctx)
	swap := func(to string) time.Duration {
		took := h.must(ctx, "runtime", "swap", "--cluster", c.Name, "--all", "--to", to).Took
		expectWorking(ctx, c)
		return took
	}

	used, served := h.diskUsage(ctx), len(h.bed.Requests())
	cost := swapCost{first: swap("cri-o")}
	cost.bytes = h.diskUsage(ctx) - used
	cost.requests = h.bed.Requests()[served:]

	swap("containerd")
	cost.later = swap("cri-o")
	h.delete(ctx, c)
	return cost
}

// BEFORE may name a release binary to compare with.
var _ = It("A first swap to CRI-O fetches only CRI-O", Serial, func(ctx SpecContext) {
	cost := measureSwaps(ctx, release)

	Expect(cost.requests).NotTo(ContainElement(Or(ContainSubstring("registry.k8s.io"), ContainSubstring("dl.k8s.io"))))
	AddReportEntry("the first swap", fmt.Sprintf("%d MB", cost.bytes/1e6))
	Expect(cost.bytes).To(BeNumerically("<=", 400e6))

	if binary := os.Getenv("BEFORE"); binary != "" {
		before := measureSwaps(ctx, binary)
		AddReportEntry("ratios to BEFORE", fmt.Sprintf("%.2f of %d MB, %.2f for the first swap, %.2f for a later one",
			float64(cost.bytes)/float64(before.bytes), before.bytes/1e6,
			cost.first.Seconds()/before.first.Seconds(), cost.later.Seconds()/before.later.Seconds()))
	}
}, fillTimeout)
