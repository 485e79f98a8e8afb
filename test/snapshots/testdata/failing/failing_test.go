package failing_test

import (
	"os"
	"os/exec"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

func TestFailing(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "failing")
}

func kubectl(args ...string) error {
	return exec.Command(os.Getenv("KLUSTER"), append([]string{"kubectl", "--cluster", os.Getenv("KLUSTER_E2E_CLUSTER"), "--"}, args...)...).Run()
}

var _ = It("finds what the snapshot has", func() { Expect(kubectl("get", "widget", "first")).To(Succeed()) })

var _ = It("fails, and removes the clue", func() {
	Expect(kubectl("create", "configmap", "clue")).To(Succeed())
	DeferCleanup(kubectl, "delete", "configmap", "clue")
	Fail("on purpose")
})
