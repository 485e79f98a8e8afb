package docs_test

import (
	"regexp"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("README.md creates a cluster, swaps the runtime and runs conformance specs", func(ctx SpecContext) {
	sh, name := newShell()
	all := steps(regexp.MustCompile(`\bdemo\b`).ReplaceAllString(page("../README.md"), name))
	Expect(all).To(HaveLen(7))
	times := regexp.MustCompile(`\b\d[\d.]*s\b`)
	for i := range all {
		all[i].output = times.ReplaceAllString(all[i].output, "...")
	}

	// The whole suite takes half an hour, so this runs a few specs, which changes the numbers.
	conformance := &all[len(all)-1]
	conformance.command += " --focus '[sig-node] PodTemplates' --name " + harness.Name("readme")
	conformance.output = regexp.MustCompile(`\d\w*`).ReplaceAllString(conformance.output, "...")

	sh.follow(ctx, all...)
}, SpecTimeout(limit))
