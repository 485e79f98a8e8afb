package runner

import (
	"regexp"

	"github.com/onsi/ginkgo/v2/types"
)

var tagForm = regexp.MustCompile(`\[([^\[\]]+)\]`)

// selectByTags labels the specs of a dry run with the tags in their names, and marks those that the
// label filter excludes as skipped.
func selectByTags(specs types.SpecReports, filter string) error {
	matches, err := types.ParseLabelFilter(filter)
	if err != nil {
		return err
	}
	for i := range specs {
		spec := &specs[i]
		for _, tag := range tagForm.FindAllStringSubmatch(spec.FullText(), -1) {
			spec.LeafNodeLabels = append(spec.LeafNodeLabels, tag[1])
		}
		if !matches(spec.Labels()) {
			spec.State = types.SpecStateSkipped
		}
	}
	return nil
}
