package lifecycle_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// legacy switches a node to iptables-legacy, as on a host whose container engine uses that mode.
const legacy = `for program in iptables ip6tables; do update-alternatives --set $program /usr/sbin/$program-legacy; done
systemctl restart kubelet`

// restartProxy fails until the kubelet has created its hint chain. Like upstream's image, kube-proxy's
// picks a mode once per container.
const restartProxy = `iptables-legacy -t mangle -S KUBE-IPTABLES-HINT && crictl stop $(crictl ps --quiet --name kube-proxy)`

// askKind returns the kluster arguments that print kube-proxy's iptables version and mode.
func askKind(cluster string) []string {
	return []string{"kubectl", "--cluster", cluster, "--", "--namespace", "kube-system", "exec", "daemonset/kube-proxy", "--", "iptables", "--version"}
}

var _ = Describe("kube-proxy", func() {
	It("uses the same iptables mode as its node", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "iptables")
		k.Must(ctx, "create", "--name", name, "--nodes", "1")
		Expect(k.Must(ctx, askKind(name)...).Stdout).To(Equal(k.Must(ctx, "exec", "--cluster", name, "control-plane-1", "--", "iptables", "--version").Stdout))
		k.Must(ctx, "exec", "--cluster", name, "control-plane-1", "--", "sh", "-ec", legacy)
		Eventually(ctx, func() harness.Result {
			return k.Run(ctx, "exec", "--cluster", name, "control-plane-1", "--", "sh", "-ec", restartProxy)
		}).WithTimeout(time.Minute).Should(HaveField("Code", 0))
		Eventually(ctx, func() string { // exec fails while kube-proxy restarts
			return k.Run(ctx, askKind(name)...).Stdout
		}).WithTimeout(time.Minute).Should(ContainSubstring("(legacy)"))
	})
})
