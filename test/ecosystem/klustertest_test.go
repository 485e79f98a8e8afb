package ecosystem_test

import (
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/sets"
)

const userCode = `package app

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func CreateNamespace(kubeconfig []byte) error {
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	if err != nil {
		return err
	}
	k8s, err := client.New(config, client.Options{})
	if err != nil {
		return err
	}
	return k8s.Create(context.Background(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "once"}})
}
`

const userSuite = `package app

import (
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

func TestSuite(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "app")
}
`

// userTests pass only if each one gets a clean cluster.
const userTests = `package app

import (
	"testing"

	"github.com/kluster-project/kluster/klustertest/v2"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

func TestPlain(t *testing.T) {
	if err := CreateNamespace(klustertest.Lease(t, klustertest.Options{}).Kubeconfig); err != nil {
		t.Fatal(err)
	}
}

var _ = It("works with Ginkgo", func() {
	Expect(CreateNamespace(klustertest.Lease(GinkgoT(), klustertest.Options{}).Kubeconfig)).To(Succeed())
})
`

var _ = Describe("A module that imports klustertest/v2", Ordered, ContinueOnFailure, func() {
	var p *project
	BeforeAll(func(ctx SpecContext) { p = newProject(ctx) }, limit)

	for _, version := range []string{"v0.19.4", "v0.23.3", "v0.25.3"} {
		It("gains one requirement with controller-runtime "+version, limit, func(ctx SpecContext) {
			p.dir = GinkgoT().TempDir()
			DeferCleanup(func() { p.dir = "/" })
			p.write("go.mod", fmt.Sprintf("module example.com/app\ngo 1.23.0\nrequire sigs.k8s.io/controller-runtime %s\n", version))
			p.write("app.go", userCode)
			p.write("suite_test.go", userSuite)
			requirements := func() sets.Set[string] {
				p.run(ctx, "go mod tidy")
				listed := p.run(ctx, `go mod edit -json | jq -r '"go " + .Go, (.Require[] | .Path + " " + .Version)'`)
				return sets.New(strings.Split(listed, "\n")...)
			}
			before := requirements()
			Expect(before).To(HaveKey("sigs.k8s.io/controller-runtime " + version))

			p.write("app_test.go", userTests)
			p.run(ctx, useCheckout)
			Expect(sets.List(requirements().SymmetricDifference(before))).To(ConsistOf(HavePrefix(klustertestModule + " ")))
			Expect(p.run(ctx, "go test -v .")).To(And(ContainSubstring("--- PASS: TestPlain"), ContainSubstring("Ran 1 of 1 Specs")))
		})
	}
})
