package hook_test

import (
	"net"
	"os"

	"github.com/onsi/ginkgo/v2"
)

// A spec that has failed waits for kluster before it cleans up.
var _ = ginkgo.JustAfterEach(func() {
	spec := ginkgo.CurrentSpecReport()
	if !spec.Failed() || spec.State.String() == "interrupted" {
		return
	}
	if conn, err := net.Dial("unix", os.Getenv("KLUSTER_E2E_FAILED")); err == nil {
		conn.Write([]byte(spec.FullText() + "\x00"))
		conn.Read(make([]byte, 1))
		conn.Close()
	}
})
