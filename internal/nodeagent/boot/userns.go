package boot

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// minOpenFiles is the recommended open file limit for a node and its pods.
const minOpenFiles = 64000

// inUserNamespace reports whether the node runs in a user namespace. It returns false if uid_map
// cannot be read.
func (m *Machine) inUserNamespace() bool {
	data, err := os.ReadFile(m.path("/proc/self/uid_map"))
	return err == nil && !slices.Equal(strings.Fields(string(data)), []string{"0", "0", "4294967295"})
}

// usernsDropIn makes the kubelet tolerate errors from setting host sysctls and opening the kernel
// log.
const usernsDropIn = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {` + nodespec.UserNamespaceGate + `: true}
`

// setUpUserNamespace configures the kubelet for a user namespace and warns about a low open file
// limit. It fails if a required cgroup controller is not delegated.
func setUpUserNamespace(_ context.Context, m *Machine) error {
	if err := m.write(nodespec.KubeletDropIns+"/04-user-namespace.conf", usernsDropIn, 0o644); err != nil {
		return err
	}
	m.Log.Info("running in a user namespace")
	if n, err := m.Kernel.MaxOpenFiles(); err == nil && n < minOpenFiles {
		m.Log.Warn("open file limit is low", "limit", n, "wanted", minOpenFiles)
	}
	data, err := os.ReadFile(m.path("/sys/fs/cgroup/cgroup.controllers"))
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the delegated cgroup controllers: %w", err)
	}
	have := strings.Fields(string(data))
	for _, controller := range []string{"cpu", "memory", "pids"} {
		if !slices.Contains(have, controller) {
			return fmt.Errorf("cgroup controller %s is not delegated to the container engine's user (delegated: %s)", controller, strings.Join(have, " "))
		}
	}
	return nil
}

// restricted reports whether the node lacks CAP_SYS_RESOURCE in the host's user namespace. Without
// it, processes cannot lower oom_score_adj or raise rlimits.
func (m *Machine) restricted() bool {
	return m.inUserNamespace() || slices.Contains(m.Node.MissingCaps, "CAP_SYS_RESOURCE") || m.boundingSet()&(1<<unix.CAP_SYS_RESOURCE) == 0
}

// boundingSet returns the capability bounding set. All bits are set if it cannot be read.
func (m *Machine) boundingSet() uint64 {
	return ocishim.Bounding(m.readOrEmpty("/proc/self/status"))
}

// lacksCapabilities reports whether any capability that the kernel supports is missing from the
// bounding set.
func (m *Machine) lacksCapabilities() bool {
	last, err := strconv.ParseUint(strings.TrimSpace(m.readOrEmpty("/proc/sys/kernel/cap_last_cap")), 10, 6)
	all := uint64(2)<<last - 1
	return err == nil && m.boundingSet()&all != all
}
