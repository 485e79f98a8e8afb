// Package goapi_test runs the example suite that docs/operators.md links to. It uses only the public
// package.
package goapi_test

import (
	"testing"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestGoAPI(t *testing.T) {
	bin, err := harness.Binary()
	if err == nil {
		t.Setenv("KLUSTER", bin)
	}
	harness.RunSuite(t, "kluster: public package")
}
