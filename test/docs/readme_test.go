package docs_test

import (
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("README.md creates a cluster, runs conformance specs and swaps the runtime", func(ctx SpecContext) {
	sh, name := newTrial(ctx)
	all := steps(regexp.MustCompile(`\bdemo\b`).ReplaceAllString(page("../README.md"), name))
	Expect(all).To(HaveLen(4))
	create, remove, conformance, swap := all[0], all[1], all[2], all[3]
	times := regexp.MustCompile(`\b\d[\d.]*s\b`)
	create.output = times.ReplaceAllString(create.output, "...")
	remove.output = times.ReplaceAllString(remove.output, "...")

	// The whole suite takes half an hour, so this runs a few specs, which changes the numbers.
	conformance.command += " --focus '[sig-node] PodTemplates' --name " + harness.Name("readme")
	conformance.output = regexp.MustCompile(`\d\w*`).ReplaceAllString(conformance.output, "...")
	sh.follow(ctx, create, conformance)

	By("deploying the application of the runtime guide")
	sh.must(ctx, "kluster load "+name+":v1")
	for _, deploy := range guideSteps(name)[1:] {
		if !strings.HasPrefix(deploy.command, "kubectl ") {
			break
		}
		sh.follow(ctx, deploy)
	}
	sh.follow(ctx, swap, remove)
}, SpecTimeout(limit))
