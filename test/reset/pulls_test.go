package reset_test

import (
	"context"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// The kubelet records each pull, and from then on allows that image only under the pulled name.
var _ = Describe("A loaded image that a test has also pulled", Ordered, ContinueOnFailure, func() {
	const loaded = "kluster.test/pulled-too:1"
	var s *subject
	var pushed string
	runs := func(ctx context.Context, pod string, container corev1.Container) {
		GinkgoHelper()
		Expect(s.FinishPod(ctx, "default", harness.Pod(pod, "", container))).To(Equal("ran"))
	}
	BeforeAll(func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		binary := must(harness.Compile(ctx, dir, `package main; func main() { print("ran") }`))
		image := harness.Image{Ref: loaded, Files: map[string][]byte{harness.Entrypoint: binary}}
		archive := must(image.Save(dir))
		pushed = fmt.Sprintf("%s/%s:1", harness.New().LocalRegistry(ctx).Address, harness.Name("pulled"))
		image.Ref = pushed
		Expect(image.Push(ctx)).To(Succeed())
		s = create(ctx, "--registry", "--load", archive)
		s.want = s.objects(ctx)
		runs(ctx, "before", harness.Command(loaded))
	}, mayBuild)

	DescribeTable("runs under its loaded name again", func(ctx SpecContext, command string) {
		runs(ctx, "pulled", harness.Pulled(pushed))
		s.reset(ctx, strings.Fields(command)...)
		runs(ctx, "after", harness.Command(loaded))
	},
		Entry("after a reset", inTime, "reset"),
		Entry("after a hard reset", inTime, "reset --hard"),
	)
})
