// Package offline_test loads a bundle on a simulated air-gapped host: a second engine in an
// isolated network namespace, with an empty cache and an empty PATH.
package offline_test

import (
	"testing"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestOffline(t *testing.T) { harness.RunSuite(t, "kluster: bundles") }
