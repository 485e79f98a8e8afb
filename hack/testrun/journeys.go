package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// journeysPage has the table from each feature to the test that takes it through the change level.
const journeysPage = "docs/testing.md"

// journeyRow matches a row of that table, which ends with a suite and a part of a test's name.
var journeyRow = regexp.MustCompile("(?m)^\\| .* \\| `([a-z0-9-]+)` \\| \"(.+)\" \\|$")

// checkJourneys fails if the page names a journey of the suite that is not among its tests.
func checkJourneys(suite string, tests []timing) error {
	page, err := os.ReadFile(journeysPage)
	if err != nil {
		return err
	}

	var missing []error
	for _, row := range journeyRow.FindAllStringSubmatch(string(page), -1) {
		isJourney := func(t timing) bool { return strings.Contains(t.Test, row[2]) }
		if row[1] == suite && !slices.ContainsFunc(tests, isJourney) {
			missing = append(missing, fmt.Errorf("%s names the journey %q, which did not run", journeysPage, row[2]))
		}
	}
	return errors.Join(missing...)
}
