// Package fidelity_test checks that nodes contain upstream's binaries, and that they support what
// people commonly do in kind's nodes.
package fidelity_test

import (
	"testing"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

func TestFidelity(t *testing.T) { harness.RunSuite(t, "kluster: the same as upstream") }

func init() { harness.GatherOnFailure() }
