package boot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kubeletFiles are the kubeadm-generated files that may contain the CRI socket, depending on the
// kubeadm version.
var kubeletFiles = []string{
	"/var/lib/kubelet/instance-config.yaml", kubeletConfig, kubeletFlags,
}

const kubeletConfig = "/var/lib/kubelet/config.yaml"

// kubeletFlags is the env file that holds the kubelet's flags in one quoted variable.
const kubeletFlags = "/var/lib/kubelet/kubeadm-flags.env"

// setKubeletRuntime configures the kubelet to use the node's container runtime. It does nothing if
// the kubelet already uses that runtime, or if kubeadm has not configured the kubelet yet.
func setKubeletRuntime(ctx context.Context, m *Machine) error {
	runtime, err := cri.Get(m.Node.Runtime)
	if err != nil {
		return err
	}
	configured := false
	for _, file := range kubeletFiles {
		have, err := replaceSocket(m, file, runtime)
		if err != nil {
			return err
		}
		configured = configured || have
	}
	if !configured {
		return nil
	}
	return writeKubeletGates(ctx, m, runtime)
}

// PointKubeletAt edits a copy of the kubelet's files as a swap edits the node's own. The copy must
// already have the runtime's drop-in, if it needs one.
func PointKubeletAt(root, runtimeName string) error {
	runtime, err := cri.Get(runtimeName)
	if err != nil {
		return err
	}
	m := &Machine{Root: root}
	for _, file := range kubeletFiles {
		if _, err := replaceSocket(m, file, runtime); err != nil {
			return err
		}
	}
	if err := pointCrictlAt(m, runtime); err != nil {
		return err
	}
	if !m.exists(nodespec.RuntimeDropIn) {
		return nil
	}
	return enableDropIns(m)
}

// pointCrictlAt changes the socket in a crictl.yaml that the user has edited, because all runtimes share it.
func pointCrictlAt(m *Machine, runtime cri.Runtime) error {
	_, err := replaceSocket(m, cri.CrictlConfig, runtime)
	return err
}

var (
	driverFlag  = regexp.MustCompile(`--cgroup-driver=(\w+)`)
	driverField = regexp.MustCompile(`(?m)^cgroupDriver: (\w+)`)
)

// cgroupDriver returns the kubelet's cgroup driver, which the container runtime must use too.
func (m *Machine) cgroupDriver() string {
	if m.cgroupVersion() == 1 { // nodes are set up only for it
		return cri.Cgroupfs
	}
	flags, _ := os.ReadFile(m.path(kubeletFlags)) // both are missing until the kubelet is set up
	config, _ := os.ReadFile(m.path(kubeletConfig))
	for _, match := range [][][]byte{driverFlag.FindSubmatch(flags), driverField.FindSubmatch(config)} {
		if match != nil {
			return string(match[1])
		}
	}
	return cri.Systemd
}

// replaceSocket edits a file so that it names the given runtime's socket instead of another
// runtime's socket. It reports whether the file exists.
func replaceSocket(m *Machine, file string, runtime cri.Runtime) (bool, error) {
	text, err := os.ReadFile(m.path(file))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("reading %s: %w", file, err)
	}
	var pairs []string
	for _, other := range cri.All() {
		pairs = append(pairs, other.Socket, runtime.Socket)
	}
	replaced := strings.NewReplacer(pairs...).Replace(string(text))
	if replaced == string(text) {
		return true, nil
	}
	return true, m.write(file, replaced, 0o644)
}

// writeKubeletGates writes a kubelet drop-in with the feature gates that the runtime needs, or
// removes the drop-in if the runtime needs none. An existing drop-in is assumed to be correct,
// which avoids running "kubelet --version".
func writeKubeletGates(ctx context.Context, m *Machine, runtime cri.Runtime) error {
	if len(runtime.FeatureGates) == 0 {
		return m.remove(nodespec.RuntimeDropIn)
	}
	if m.exists(nodespec.RuntimeDropIn) {
		return enableDropIns(m)
	}
	version, err := m.Kernel.Output(ctx, "", "kubelet", "--version") // "Kubernetes v1.36.3"
	if err != nil {
		return fmt.Errorf("getting the kubelet version: %w", err)
	}
	text, err := runtime.KubeletDropIn(strings.TrimSpace(strings.TrimPrefix(version, "Kubernetes ")))
	if err != nil || text == nil {
		return err
	}
	if err := m.write(nodespec.RuntimeDropIn, string(text), 0o644); err != nil {
		return err
	}
	return enableDropIns(m)
}

// enableDropIns adds --config-dir to the kubelet's flags. A kubelet that was set up without drop-ins
// lacks the flag.
func enableDropIns(m *Machine) error {
	text, err := os.ReadFile(m.path(kubeletFlags))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the kubelet's flags: %w", err)
	}
	line := strings.TrimRight(string(text), "\n")
	flags, quoted := strings.CutSuffix(line, `"`)
	if !quoted || strings.Contains(line, "--config-dir=") {
		return nil
	}
	return m.write(kubeletFlags, flags+" --config-dir="+nodespec.KubeletDropIns+"\"\n", 0o644)
}
