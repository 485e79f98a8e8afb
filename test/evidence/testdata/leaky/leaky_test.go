// Package leaky is a user's suite whose failure quotes the values of Secrets.
package leaky

import (
	"os"
	"os/exec"
	"testing"

	. "github.com/onsi/ginkgo/v2"
)

func TestLeaky(t *testing.T) { RunSpecs(t, "leaky") }

var _ = It("logs in", func() {
	out, _ := exec.Command(os.Getenv("PLANT")).CombinedOutput()
	GinkgoWriter.Print(string(out))
	Fail(string(out))
})
