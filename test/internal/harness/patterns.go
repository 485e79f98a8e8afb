package harness

import (
	"regexp"
	"slices"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/plan"
)

// PatternsOf returns the regular expressions with which a suite excludes specs.
func PatternsOf(suite plan.Suite) []string {
	var patterns []string
	for _, specs := range suite.LeftOut {
		patterns = append(patterns, specs.Match)
	}
	for _, need := range suite.NeedImage {
		patterns = append(patterns, need.Match)
	}
	return patterns
}

// ExpectPatternsMatch checks that each alternative of each regular expression matches one of the specs' names.
func ExpectPatternsMatch(patterns, names []string) {
	ginkgo.GinkgoHelper()
	var unmatched []string
	for _, pattern := range patterns {
		for _, alternative := range alternatives(pattern) {
			if !slices.ContainsFunc(names, regexp.MustCompile(alternative).MatchString) {
				unmatched = append(unmatched, alternative)
			}
		}
	}
	gomega.Expect(patterns).NotTo(gomega.BeEmpty())
	gomega.Expect(unmatched).To(gomega.BeEmpty(), "patterns that match none of %d specs", len(names))
}

// alternatives splits a regular expression at each "|" that is not inside a group.
func alternatives(pattern string) []string {
	var all []string
	start := 0
	for i, char := range pattern {
		if char != '|' {
			continue
		}
		if _, err := regexp.Compile(pattern[start:i]); err == nil {
			all = append(all, pattern[start:i])
			start = i + 1
		}
	}
	return append(all, pattern[start:])
}
