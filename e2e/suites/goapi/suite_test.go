// Package goapi_test runs the example suite in docs/go-api.md, which uses only the public package.
package goapi_test

import (
	"os"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

func TestGoAPI(t *testing.T) {
	bin, err := harness.Binary()
	if err == nil {
		t.Setenv("KLUSTER", bin)
	}
	harness.RunSuite(t, "kluster: public package")
}

// TestThePageShowsTheSuite checks that the example in docs/go-api.md matches the code that runs.
func TestThePageShowsTheSuite(t *testing.T) {
	page, err := os.ReadFile("../../../docs/go-api.md")
	if err != nil {
		t.Fatal(err)
	}
	suite, err := os.ReadFile("shown_test.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "```go\n"+string(suite)+"```\n") {
		t.Error("docs/go-api.md does not show shown_test.go as it is")
	}
}
