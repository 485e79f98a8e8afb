// Package devices_test passes host devices to nodes, and opens them in pods.
package devices_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestDevices(t *testing.T) { harness.RunSuite(t, "kluster: host devices") }

func init() { harness.GatherOnFailure() }

// hostDevice is a device that nodes do not have by default, and that pods are not allowed to open.
const hostDevice = "/dev/cpu_dma_latency"

// spec describes a made-up device with the parts of a GPU: a device file, a library and a hook.
const spec = `cdiVersion: 0.5.0
kind: example.com/widget
devices:
- name: first
  containerEdits:
    env: [WIDGET=first]
    deviceNodes: [{path: /dev/widget, hostPath: ` + hostDevice + `}]
containerEdits:
  mounts: [{hostPath: %[1]s/library, containerPath: /lib/widget.so, options: [ro, bind]}]
  hooks: [{hookName: createRuntime, path: %[1]s/hook}]
`

func withWidget() *harness.Kluster {
	GinkgoHelper()
	k, dir := harness.New(), GinkgoT().TempDir()
	for name, text := range map[string]string{"widget.yaml": fmt.Sprintf(spec, dir), "library": "driver\n", "hook": "#!/bin/sh\n: >/run/hooked\n"} {
		Expect(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755)).To(Succeed())
	}
	k.Env = []string{"KLUSTER_CDI_DIRS=" + dir}
	return k
}

// run runs a script in an unprivileged pod that requests the resources, and returns its output.
func run(ctx context.Context, c *harness.Cluster, script string, resources ...corev1.ResourceName) string {
	GinkgoHelper()
	container := harness.Command(c.Image(ctx, "busybox"), "sh", "-ec", script)
	container.Resources.Limits = corev1.ResourceList{}
	for _, name := range resources {
		container.Resources.Limits[name] = resource.MustParse("1")
	}
	return c.FinishPod(ctx, c.Namespace(ctx), harness.Pod("user", "", container))
}

var mayBuild = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

var _ = DescribeTable("a pod opens the devices that it requests", func(ctx SpecContext, runtime string) {
	k, name := withWidget(), harness.Name("devices")
	DeferCleanup(k.Delete, name)
	config := harness.Config("apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nnodes: [{devices: [example.com/widget=first]}]")
	c := k.Create(ctx, name, append(config, "--runtime", runtime, "--device", "/dev/fuse")...)
	Expect(c.Summary.Notes).To(ContainElement(HaveSuffix("devices.kluster.dev/fuse, example.com/widget")))
	useWidget := func() {
		Expect(run(ctx, c, "head -c 4 /dev/widget | wc -c; echo $WIDGET; cat /lib/widget.so", "example.com/widget")).To(Equal("4\nfirst\ndriver\n"))
		c.MustExec(ctx, "control-plane-1", "rm", "/run/hooked")
	}
	useWidget()
	Expect(run(ctx, c, "exec 3<>/dev/fuse; ls /dev", "devices.kluster.dev/fuse")).To(And(ContainSubstring("fuse"), Not(ContainSubstring("widget"))))

	By("restarting the node")
	began := time.Now()
	k.Must(ctx, "restart", name)
	c.AwaitNode(ctx, name+"-control-plane-1", began, harness.PodTimeout)
	useWidget()
},
	Entry("on containerd", harness.Change, "containerd", mayBuild),
	Entry("on CRI-O", "cri-o", mayBuild),
)

var _ = DescribeTable("an unusable device is refused before anything is created", func(ctx SpecContext, code int, message string, args ...string) {
	k, name := withWidget(), harness.Name("devices")
	DeferCleanup(k.Delete, name)
	r := k.Run(ctx, append([]string{"create", name, "--retain", "--device"}, args...)...)
	Expect(r.Code).To(Equal(code), "%s", r)
	Expect(r.Stderr).To(ContainSubstring(message))
	Expect(harness.SpecEngine(ctx).Leftovers(ctx, name)).To(BeEmpty())
},
	Entry("an unknown CDI name", 2, "choose one of: example.com/widget=first", "example.com/widget=second"),
	Entry("a missing path", 2, "device /dev/widget: not found", "/dev/widget"),
	Entry("a malformed name", 2, `invalid device "gpu"`, "gpu"),
	Entry("a runtime without CDI", 4, "cannot use CDI devices", "example.com/widget=first", "--runtime", "cri-dockerd"),
)
