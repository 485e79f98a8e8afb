// Package pulls_test tests image pulls on every container runtime, with mirrors, private CAs, the
// user's registry credentials and an HTTP proxy.
package pulls_test

import (
	"testing"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestPulls(t *testing.T) { harness.RunSuite(t, "kluster: where images come from") }

func init() { harness.GatherOnFailure() }
