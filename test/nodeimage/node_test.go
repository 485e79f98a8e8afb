package nodeimage_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// mounted holds user-supplied versions of files that a node normally writes at boot.
var mounted = map[string]string{
	"/etc/machine-id":  "0123456789abcdef0123456789abcdef\n",
	"/etc/resolv.conf": "nameserver 10.96.0.99\nsearch mine.test\n", // an unused Service address, which the node rejects
	"/etc/crictl.yaml": "runtime-endpoint: unix:///run/containerd/containerd.sock\n# mine\n",
}

var _ = Describe("A node with --kubeadm-defaults and the user's mounts", Ordered, ContinueOnFailure, func() {
	var c *harness.Cluster
	var node, dir string
	sh := func(ctx context.Context, script string) string {
		GinkgoHelper()
		return c.MustExec(ctx, node, "sh", "-ec", script)
	}

	BeforeAll(func(ctx SpecContext) {
		dir = GinkgoT().TempDir()
		file := "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nkubeadmDefaults: true\nnodes:\n- role: control-plane\n  taints: []\n  extraMounts:\n"
		for at, text := range mounted {
			onHost := filepath.Join(dir, filepath.Base(at))
			Expect(os.WriteFile(onHost, []byte(text), 0o644)).To(Succeed())
			file += fmt.Sprintf("  - {hostPath: %q, containerPath: %s}\n", onHost, at)
		}
		k, name := harness.New(), harness.Name("node")
		DeferCleanup(k.Delete, name)
		c, node = k.Create(ctx, name, harness.Config(file)...), name+"-control-plane-1"
	}, NodeTimeout(harness.CreateTimeout))

	It("uses the mounted files and leaves them unchanged", func(ctx SpecContext) {
		for at, text := range mounted {
			Expect(os.ReadFile(filepath.Join(dir, filepath.Base(at)))).To(BeEquivalentTo(text))
			Expect(sh(ctx, "cat "+at)).To(Equal(text))
		}
	})

	It("has no tuning", func(ctx SpecContext) {
		Expect(sh(ctx, "for p in etcd kubelet; do cat /proc/$(pgrep -xo $p)/timerslack_ns; done")).To(Equal("50000\n50000\n"))
		Expect(sh(ctx, "nft list table inet kluster")).NotTo(ContainSubstring("dnat"))
		Expect(sh(ctx, "cat /etc/containerd/config.toml")).NotTo(ContainSubstring("stats_collect_period"))
		Expect(c.Client.CoordinationV1().Leases("kube-system").Get(ctx, "kube-controller-manager", metav1.GetOptions{})).Error().NotTo(HaveOccurred())
	})

	It("runs CoreDNS with its file capability, as upstream's image does", func(ctx SpecContext) {
		Expect(sh(ctx, "getcap /proc/$(pgrep -xo coredns)/root/coredns")).To(ContainSubstring("cap_net_bind_service=ep"))
	})

	It("has the commands and paths of kind's nodes", func(ctx SpecContext) {
		for _, name := range strings.Fields("conntrack curl ethtool fuse-overlayfs iscsiadm jq mkfs.ext4 mount.nfs nft pigz ps") {
			sh(ctx, "command -v "+name)
		}
		sh(ctx, "cd /etc; cat containerd/cri-base.json default/kubelet systemd/system/containerd.service "+
			"systemd/system/kubelet.service systemd/system/kubelet.service.d/10-kubeadm.conf /sbin/init >/dev/null")
		Expect(sh(ctx, "systemctl list-units --no-legend 'rpc*' '*iscsi*' 'nfs*'; systemctl list-units --no-legend --failed")).To(BeEmpty())
	})

	It("installs packages with apt-get", func(ctx SpecContext) {
		Expect(sh(ctx, "apt-get update --print-uris")).To(ContainSubstring("deb.debian.org/debian/dists/bookworm/InRelease"))
		Expect(sh(ctx, `umask 022; cd /tmp; mkdir -p hello/DEBIAN hello/opt; echo installed >hello/opt/hello
			printf 'Package: hello\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: test\n' >hello/DEBIAN/control
			{ dpkg-deb --build hello; apt-get install -y ./hello.deb; } >&2; cat /opt/hello`)).To(Equal("installed\n"))
	})

	It("keeps its preloaded images when unused ones are pruned", func(ctx SpecContext) {
		before := sh(ctx, "crictl images -q | sort")
		Expect(sh(ctx, "crictl rmi --prune >&2; crictl images -q | sort")).To(Equal(before))
	})

	It("honours a version 2 TOML table appended to containerd's configuration", func(ctx SpecContext) {
		sh(ctx, `cat >>/etc/containerd/config.toml <<END
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.second]
  runtime_type = "io.containerd.runc.v2"
  base_runtime_spec = "/etc/containerd/cri-base.json"
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."mine.test"]
  endpoint = ["http://127.0.0.1:1"]
END
systemctl restart containerd`)
		Expect(sh(ctx, "containerd config dump")).To(ContainSubstring("http://127.0.0.1:1"))
		class := &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "second"}, Handler: "second"}
		Expect(c.Client.NodeV1().RuntimeClasses().Create(ctx, class, metav1.CreateOptions{})).Error().NotTo(HaveOccurred())
		pod := harness.Pod("second", "", harness.Idle(c.Image(ctx, "busybox")))
		pod.Spec.RuntimeClassName = &class.Name
		c.RunPod(ctx, c.Namespace(ctx), pod)
	})

	It("runs a kubelet installed with docker cp", func(ctx SpecContext) {
		sh(ctx, "mkdir /opt/old; cp -L /usr/bin/kubelet /opt/old")
		mine := filepath.Join(dir, "kubelet")
		Expect(os.WriteFile(mine, []byte("#!/bin/sh\ntouch /run/mine\nexec /opt/old/kubelet \"$@\"\n"), 0o755)).To(Succeed())
		out, err := exec.CommandContext(ctx, "docker", "cp", mine, node+":/usr/bin/kubelet").CombinedOutput()
		Expect(err).NotTo(HaveOccurred(), string(out))
		sh(ctx, "systemctl restart kubelet; kubectl version --client")
		Eventually(ctx, func(ctx context.Context) int { return c.Exec(ctx, node, "test", "-e", "/run/mine").Code }).WithTimeout(time.Minute).Should(BeZero())
	})
})
