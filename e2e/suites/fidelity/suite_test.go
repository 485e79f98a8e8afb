// Package fidelity_test checks that nodes hold upstream's binaries, and that they work the way
// people treat kind's nodes.
package fidelity_test

import (
	"testing"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

func TestFidelity(t *testing.T) { harness.RunSuite(t, "kluster: the same as upstream") }

func init() { harness.GatherOnFailure() }
