package clustertest

import (
	"sync"

	"github.com/kluster-project/kluster/internal/spec/pki"
)

// All fake clusters share one service account key. Generating an RSA key for each took two thirds of
// the CPU time of the tests that create them.
func init() { pki.NewServiceAccountKey = sync.OnceValues(pki.RSA) }
