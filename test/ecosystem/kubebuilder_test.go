package ecosystem_test

import (
	"fmt"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// curlPolicy makes the curl pod of the scaffolded test use a preloaded image instead of pulling one
// from Docker Hub.
const curlPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: curl}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods], resourceNames: [curl-metrics]}]
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: >
        Object{spec: Object.spec{containers: [Object.spec.containers{name: "curl", image: %q, imagePullPolicy: "Never"}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: curl}
spec: {policyName: curl}
`

var _ = Describe("An operator scaffolded by Kubebuilder", func() {
	It("passes its own e2e test through kind", limit, func(ctx SpecContext) {
		kubebuilder := kubebuilderModule.Build(ctx, ".")
		k, name, project, tools := harness.SuiteKluster(), harness.Name("operator"), GinkgoT().TempDir(), GinkgoT().TempDir()
		containerTool, err := filepath.Abs(testdata("container-tool.sh"))
		Expect(err).NotTo(HaveOccurred())
		// inProject runs commands in the project directory, with kluster standing in for kind.
		inProject := &harness.Kluster{Bin: "env", Kubeconfig: k.Kubeconfig, Env: []string{
			"PATH=" + tools + string(os.PathListSeparator) + os.Getenv("PATH"), "MAKEFLAGS=", "CGO_ENABLED=0",
			"KIND_CLUSTER=" + name, "CONTAINER_TOOL=" + containerTool, "CERT_MANAGER_INSTALL_SKIP=true",
		}}
		sh := func(args ...string) harness.Result {
			GinkgoHelper()
			return inProject.Must(ctx, append([]string{"-C", project}, args...)...)
		}

		sh(kubebuilder, "init", "--project-name", name, "--repo", "example.com/operator", "--domain", "example.com")
		sh(kubebuilder, "create", "api", "--group", "demo", "--version", "v1", "--kind", "Widget", "--resource", "--controller")
		sh("make", "build", "kustomize") // build first, because the test's ten-minute timeout includes compilation

		// The Makefile uses an existing cluster, and deletes it at the end.
		k.Must(ctx, "kind", "install", tools)
		DeferCleanup(k.Delete, name)
		sh("kind", "create", "cluster", "--name", name, "--config", harness.Config(
			"{kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4, nodes: [{role: control-plane}, {role: worker}, {role: worker}]}")[1])
		k.Must(ctx, "kubectl", "--cluster", name, "--save", filepath.Join(tools, "kubectl"))
		c := connect(k, name)
		c.apply(ctx, fmt.Sprintf(curlPolicy, c.Image(ctx, "agnhost")))

		DeferCleanup(func(ctx SpecContext) { run(ctx, "docker", "image", "rm", "--force", "example.com/"+name+":v0.0.1") })
		Expect(sh("make", "test-e2e").Stdout).To(MatchRegexp(`Ran 2 of 2 Specs(?s:.*)SUCCESS!`))
		Expect(sh("kind", "get", "clusters").Lines()).NotTo(ContainElement(name))
	})
})

// connect returns a cluster client that uses the kubeconfig context written by the kind commands.
func connect(k *harness.Kluster, name string) cluster {
	GinkgoHelper()
	config, err := harness.RESTConfig(k.Kubeconfig, "kind-"+name)
	Expect(err).NotTo(HaveOccurred())
	return cluster{&harness.Cluster{Kluster: k, Name: name, Config: config, Client: kubernetes.NewForConfigOrDie(config)}}
}
