// Package nodeimage_test checks that nodes contain upstream's binaries, and that common workflows
// for kind nodes also work in kluster nodes.
package nodeimage_test

import (
	"testing"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestNodeImage(t *testing.T) { harness.RunSuite(t, "kluster: the same as upstream") }

func init() { harness.GatherOnFailure() }
