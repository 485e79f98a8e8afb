package boot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/emptydirs"
	"github.com/kluster-project/kluster/internal/nodeagent/store"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// To swap the container runtime of a running node, stop the kubelet and call StopRuntime,
// UseRuntime, StartRuntime and finally RecordRuntime. Before that last step, rebooting or calling
// RestoreRuntime rolls the node back to the old runtime.

const (
	kubeletUnit = "kubelet.service"
	// removeTimeout matches the kubelet's runtime request timeout. On a busy host, removing pods
	// takes longer than crictl.yaml allows.
	removeTimeout = "--timeout=2m"
)

// StopRuntime removes all of a runtime's pods and then stops its units. To give containers their
// grace periods, stop them first.
func StopRuntime(ctx context.Context, m *Machine, runtime cri.Runtime) error {
	if err := preserveEmptyDirs(ctx, m); err != nil {
		return err
	}
	if m.systemctl(ctx, "is-active", runtime.Unit()) != nil {
		return m.controlRuntime(ctx, "stop", runtime)
	}

	if _, err := m.crictl(ctx, runtime, removeTimeout, "rmp", "--force", "--all"); err != nil {
		return fmt.Errorf("removing %s pods: %w", runtime.Name, err)
	}
	if slices.Contains(runtime.Units, cri.DockerUnit) {
		return stopDocker(ctx, m, runtime)
	}
	return m.controlRuntime(ctx, "stop", runtime)
}

func preserveEmptyDirs(_ context.Context, m *Machine) error { return emptydirs.Preserve(m.Root) }

// UseRuntime configures the node and its kubelet for a stopped container runtime, and makes the
// preloaded images available to it. Call RecordRuntime to keep the change across reboots.
func UseRuntime(ctx context.Context, m *Machine, runtime cri.Runtime, oci string) error {
	next := *m
	next.Node.Runtime, next.Node.OCIRuntime = runtime.Name, oci
	if err := configureRuntime(ctx, &next); err != nil {
		return err
	}
	if err := m.remove(nodespec.RuntimeDropIn); err != nil {
		return err
	}
	if err := setKubeletRuntime(ctx, &next); err != nil {
		return err
	}
	if err := fillStore(ctx, m, runtime); err != nil {
		return err
	}
	return m.systemctl(ctx, "daemon-reload")
}

func fillStore(ctx context.Context, m *Machine, runtime cri.Runtime) error {
	src, dst := m.path(store.Source(m.path("/"), runtime)), m.path(runtime.StateDir)
	if sharesState(runtime) {
		if err := store.Reclaim(runtime.Store, src, dst); err != nil {
			return err
		}
	}
	return store.Link(ctx, runtime.Store, src, dst, m.Log)
}

// sharesState reports whether another container runtime also writes to runtime.StateDir.
func sharesState(runtime cri.Runtime) bool {
	return slices.ContainsFunc(cri.All(), func(other cri.Runtime) bool {
		return other.Name != runtime.Name && slices.Contains(other.Volumes, runtime.StateDir)
	})
}

// StartRuntime starts a runtime and checks that its socket responds. An error quotes the runtime's reason.
func StartRuntime(ctx context.Context, m *Machine, runtime cri.Runtime) error {
	return launchRuntime(ctx, m, "start", runtime)
}

// launchRuntime is StartRuntime for the systemctl command "start" or "restart".
func launchRuntime(ctx context.Context, m *Machine, verb string, runtime cri.Runtime) error {
	began := time.Now()
	err := m.controlRuntime(ctx, verb, runtime)
	if err == nil {
		if _, err = m.crictl(ctx, runtime, "version"); err != nil {
			err = fmt.Errorf("getting the %s version: %w", runtime.Name, err)
		}
	}
	if err == nil {
		return nil
	}

	if reason := loggedFailure(ctx, m, runtime, began); reason != "" {
		return fmt.Errorf("%s does not start: %s", runtime.Name, reason)
	}
	return err
}

// loggedFailure returns the line of a runtime's journal that says why it did not start, or "".
func loggedFailure(ctx context.Context, m *Machine, runtime cri.Runtime, since time.Time) string {
	_, _ = m.Kernel.Output(ctx, "", "journalctl", "--sync")

	args := []string{"--output=cat", "--no-pager", fmt.Sprint("--since=@", since.Unix())}
	for _, unit := range runtime.Units {
		args = append(args, "--unit="+unit)
	}
	journal, _ := m.Kernel.Output(ctx, "", "journalctl", args...) // the caller has another error
	return cri.StartFailure(journal)
}

// RecordRuntime saves the runtime in the node's config, so that later boots use it.
func RecordRuntime(m *Machine, runtime cri.Runtime, oci string) error {
	node := m.Node
	node.Runtime, node.OCIRuntime = runtime.Name, oci
	return m.recordNode(node)
}

// RestoreRuntime rolls back an interrupted change of container runtime. It starts the runtime named
// in the node's config, and then the kubelet. It is idempotent and safe on a healthy node.
func RestoreRuntime(ctx context.Context, m *Machine) error {
	recorded, err := cri.Get(m.Node.Runtime)
	if err != nil {
		return err
	}
	if err := m.systemctl(ctx, "stop", kubeletUnit); err != nil {
		return fmt.Errorf("stopping the kubelet: %w", err)
	}
	for _, other := range cri.All() {
		// An older version may be unable to take over the containers of a newer one.
		if other.Name == recorded.Name && !m.isSwappingVersions() || !hasUnits(m, other) {
			continue
		}
		if err := StopRuntime(ctx, m, other); err != nil {
			// Stop the runtime even if its pods could not be removed. Leftover pods are harmless.
			err = errors.Join(err, m.controlRuntime(ctx, "stop", other))
			m.Log.Warn("cannot stop an unused container runtime cleanly", "error", err)
		}
	}
	if err := m.rollBack(agentapi.SwapTransaction); err != nil {
		return err
	}
	if err := UseRuntime(ctx, m, recorded, m.Node.OCIRuntime); err != nil {
		return err
	}
	// Restart, because the runtime may be running with a different config.
	if err := launchRuntime(ctx, m, "restart", recorded); err != nil {
		return err
	}
	if err := m.systemctl(ctx, "start", kubeletUnit); err != nil {
		return fmt.Errorf("starting the kubelet: %w", err)
	}
	return nil
}

// hasUnits reports whether a runtime is installed in the node image.
func hasUnits(m *Machine, runtime cri.Runtime) bool {
	return !slices.ContainsFunc(runtime.Units, func(unit string) bool { return !m.exists(unitDir + unit) })
}

// controlRuntime applies a systemctl command, such as "start", to all of a runtime's units.
func (m *Machine) controlRuntime(ctx context.Context, verb string, runtime cri.Runtime) error {
	if err := m.systemctl(ctx, append([]string{verb}, runtime.Units...)...); err != nil {
		return fmt.Errorf("cannot %s %s: %w", verb, runtime.Name, err)
	}
	return nil
}

func (m *Machine) crictl(ctx context.Context, runtime cri.Runtime, args ...string) (string, error) {
	return m.Kernel.Output(ctx, "", runtime.CrictlCommand[0], slices.Concat(runtime.CrictlCommand[1:], args)...)
}

func (m *Machine) systemctl(ctx context.Context, args ...string) error {
	_, err := m.Kernel.Output(ctx, "", "systemctl", args...)
	return err
}
