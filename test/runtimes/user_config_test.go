package runtimes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const configTOML = "/etc/containerd/config.toml"

// productionConfig has a setting that no node can use, one that containerd 2 ignores, and a default.
const productionConfig = `version = 2
imports = ["conf.d/*.toml"]
[plugins."io.containerd.grpc.v1.cri"]
  max_container_log_line_size = 4321
  stream_server_address = "127.0.0.1"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "native"
    no_pivot = false
`

var _ = Describe("The user's config.toml", ofVerdicts, Ordered, func() {
	const criPlugin = `plugins."io.containerd.grpc.v1.cri".`
	var m *made
	var node string

	expectUsersConfig := func(ctx SpecContext) {
		GinkgoHelper()
		Expect(m.MustExec(ctx, node, "cat", configTOML)).To(Equal(productionConfig))
		Expect(m.MustExec(ctx, node, "crictl", "info")).To(ContainSubstring("4321"))
	}

	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", "--runtime", "containerd@1.7")
		node = m.Nodes(ctx)[0].Name
		m.Must(ctx, "checkpoint", "--cluster", m.Name, "generated")
		m.MustExec(ctx, node, "sh", "-ec", `printf %s "$1" >"$0"; systemctl restart containerd`, configTOML, productionConfig)
		m.deployAll(ctx, m.script("idle", "sleep 3600"))
		m.Must(ctx, "checkpoint", "--cluster", m.Name, "edited")
	}, createLimit)

	It("is compared with the defaults for a swap to another runtime", func(ctx SpecContext) {
		r := m.Must(ctx, way{to: "cri-o"}.swap(m.Name, "--all", "--dry-run")...)

		Expect(r.Stdout).To(ContainSubstring(criPlugin + "max_container_log_line_size"))
		Expect(r.Stdout).NotTo(Or(ContainSubstring("stream_server_address"), ContainSubstring("test-handler")))
	}, swapLimit)

	It("reaches the next version, whose swap names the keys without effect", harness.Change, func(ctx SpecContext) {
		result, _ := m.swapOnlyNode(ctx, "containerd@2.4", 0)

		Expect(result.LostSettings).To(BeEmpty())
		Expect(result.UnusedSettings).To(HaveExactElements(
			And(HaveField("Keys", HaveExactElements(criPlugin+"containerd.snapshotter")), HaveField("Override", Not(BeEmpty()))),
			Equal(agentapi.UnusedSetting{Source: configTOML, Keys: []string{criPlugin + "containerd.no_pivot"}}),
		))
		expectUsersConfig(ctx)
		Expect(m.Exec(ctx, node, "test", "-e", "/usr/local/bin/containerd-shim-runc-v1").Code).NotTo(BeZero())
	}, swapLimit)

	It("survives a restart and a reset", func(ctx SpecContext) {
		m.Must(ctx, "node", "restart", "--cluster", m.Name, node)
		m.Must(ctx, "reset", "--cluster", m.Name, "edited")

		expectUsersConfig(ctx)
	}, swapLimit)

	It("rolls the node back if an imported file stops the next version", func(ctx SpecContext) {
		m.MustExec(ctx, node, "sh", "-ec", "mkdir /etc/containerd/conf.d; echo 'version = 3' >/etc/containerd/conf.d/gpu.toml")

		r := m.Run(ctx, way{to: "containerd@1.7"}.swap(m.Name, "--all")...)

		Expect(r.Code).To(Equal(1), r.String())
		Expect(r.Stderr).To(And(ContainSubstring("unsupported config version `3`"), ContainSubstring("rolled back")))
		Expect(m.Nodes(ctx)[0].Status.NodeInfo.ContainerRuntimeVersion).To(HavePrefix("containerd://2."))
		expectUsersConfig(ctx)
		Expect(m.Exec(ctx, node, "test", "-e", "/usr/local/bin/containerd-shim-runc-v1").Code).NotTo(BeZero())
	}, swapLimit)

	It("stays on the way through CRI-O, and does not override a chosen OCI runtime", func(ctx SpecContext) {
		m.MustExec(ctx, node, "sh", "-ec", `echo "version = 2" >"$0"; echo "$1 = 'runc'" >>"$0"`,
			"/etc/containerd/conf.d/gpu.toml", criPlugin+"containerd.default_runtime_name")
		m.swapOnlyNode(ctx, "cri-o", 0)

		r := m.Must(ctx, way{to: "containerd", oci: "crun"}.swap(m.Name, "--all")...)

		Expect(r.Stderr).To(ContainSubstring("default_runtime_name): you have chosen another OCI runtime"))
		Expect(m.MustExec(ctx, node, "sh", "-c", "ls /run/containerd/*/k8s.io/*/status")).NotTo(BeEmpty(), "only crun writes that file")
		expectUsersConfig(ctx)
	}, swapLimit)

	It("is checked before the drain", func(ctx SpecContext) {
		m.MustExec(ctx, node, "sh", "-c", `echo "size = 64k" >>"$0"`, configTOML)

		r := m.Run(ctx, way{to: "cri-o"}.swap(m.Name, "--all")...)

		Expect(r.Code).To(Equal(4), r.String())
		Expect(r.Stderr).To(ContainSubstring("nothing was changed"))
	}, swapLimit)

	It("is undone by a reset to an older checkpoint", func(ctx SpecContext) {
		m.Must(ctx, "reset", "--cluster", m.Name, "generated")

		Expect(m.MustExec(ctx, node, "cat", configTOML)).To(Equal(m.MustExec(ctx, node, "cat", "/etc/kluster/written"+configTOML)))
	}, swapLimit)
})

var _ = DescribeTable("An edited file selects the OCI runtime, unless a flag does", ofVerdicts, func(ctx SpecContext, runtime, edit string) {
	m := create(ctx, "", "--runtime", runtime)
	m.MustExec(ctx, m.Nodes(ctx)[0].Name, "sh", "-ec", edit)
	m.Must(ctx, "node", "restart", "--cluster", m.Name, "control-plane-1")
	listed := func() string {
		return strings.Fields(m.Must(ctx, "runtime", "list", "--cluster", m.Name).Lines()[1])[2]
	}
	Expect(listed()).To(Equal("crun"))

	r := m.Must(ctx, way{to: runtime, oci: "runc"}.swap(m.Name, "--all")...)

	Expect(r.Stderr).To(ContainSubstring("you have chosen another OCI runtime"))
	m.Must(ctx, "node", "restart", "--cluster", m.Name, "control-plane-1")
	Expect(listed()).To(Equal("runc"))
},
	Entry("with CRI-O", createLimit, "cri-o",
		`sed -i '/default_runtime =/s/runc/crun/' /etc/crio/crio.conf`),
	Entry("with Docker Engine", createLimit, "cri-dockerd",
		`sed -i '/default-runtime/s/runc/crun/' /etc/docker/daemon.json`),
)

var _ = It("A mounted config.toml of version 1 needs none of kluster's settings", ofVerdicts, func(ctx SpecContext) {
	file := filepath.Join(GinkgoT().TempDir(), "config.toml")
	text := "[plugins.cri]\nmax_container_log_line_size = 4321\ndisable_apparmor = false\n"
	Expect(os.WriteFile(file, []byte(text), 0o644)).To(Succeed())
	m := create(ctx, fmt.Sprintf(`apiVersion: kluster.dev/v1alpha1
kind: Cluster
runtime: containerd@1.7
nodes:
- role: control-plane
  extraMounts: [{hostPath: %s, containerPath: %s, readOnly: true}]
`, file, configTOML))
	m.deployAll(ctx, m.script("idle", "sleep 3600"))

	_, stderr := m.swapOnlyNode(ctx, "containerd@2.4", 0)

	Expect(stderr).To(ContainSubstring("kluster overrides " + configTOML + " (plugins.cri.disable_apparmor)"))
	Expect(m.MustExec(ctx, m.Nodes(ctx)[0].Name, "crictl", "info")).To(ContainSubstring("4321"))
}, createLimit)

// The stock file selects cgroupfs. Beside a kubelet that uses systemd, pods then restart every few minutes.
var _ = It("containerd 1.7 with its stock config.toml keeps its pods running", ofVerdicts, func(ctx SpecContext) {
	m := create(ctx, "", "--runtime", "containerd@1.7")
	node := m.Nodes(ctx)[0].Name
	m.MustExec(ctx, node, "sh", "-ec", `containerd config default >"$0"; grep "SystemdCgroup = false" "$0"`, configTOML)
	// The file names an older sandbox image, which a node without the internet cannot pull.
	m.MustExec(ctx, node, "sh", "-ec", `ctr -n k8s.io images tag "$1" "$(grep -o 'registry.k8s.io/pause:[0-9.]*' "$0")"`, configTOML, m.Image(ctx, "pause"))
	m.Must(ctx, "node", "restart", "--cluster", m.Name, node)
	m.deployAll(ctx, m.script("idle", "sleep 3600"))

	containers := func() []string { return strings.Fields(m.MustExec(ctx, node, "crictl", "ps", "--quiet")) }
	first := containers()
	Expect(first).NotTo(BeEmpty())
	period := time.Duration(harness.Repetitions(1, 10)) * time.Minute
	Consistently(ctx, containers).WithTimeout(period).WithPolling(10 * time.Second).Should(ContainElements(first))
	Expect(m.NotReady(ctx)).To(BeEmpty())
}, createLimit)
