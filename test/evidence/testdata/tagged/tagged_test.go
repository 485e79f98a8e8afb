//go:build e2e

// Package tagged is a user's suite with a build tag. Its spec fails, and then deletes its namespace.
package tagged

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

func TestTagged(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "tagged")
}

func kubectl(stdin string, args ...string) error {
	cmd := exec.Command(os.Getenv("KUBECTL"), args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), GinkgoWriter, GinkgoWriter
	return cmd.Run()
}

var _ = It("gets a ready Widget", func() {
	Expect(kubectl("", "create", "namespace", "tagged")).To(Succeed())
	DeferCleanup(kubectl, "", "delete", "namespace", "tagged")
	const widget = `{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "spec": {"bug": "service"}}`
	Expect(kubectl(widget, "--namespace=tagged", "create", "--filename=-")).To(Succeed())
	Expect(kubectl("", "--namespace=tagged", "wait", "widget/w", "--for=jsonpath={.status.ready}=true", "--timeout=5s")).To(Succeed())
})
