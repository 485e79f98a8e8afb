// Package flags is a suite that needs an argument.
package flags

import (
	"flag"
	"testing"

	"github.com/onsi/ginkgo/v2"
)

var color = flag.String("color", "", "must be blue")

func TestSpecs(t *testing.T) { ginkgo.RunSpecs(t, "flags") }

var _ = ginkgo.It("[sig-apps] is blue", func() {
	if *color != "blue" {
		ginkgo.Fail("got the color " + *color)
	}
})

var _ = ginkgo.It("[sig-node] fails", func() { ginkgo.Fail("on purpose") })
