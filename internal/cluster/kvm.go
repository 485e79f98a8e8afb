package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/provider"
)

// CheckKVM fails if one of some OCI runtimes needs KVM, and nodes would not have it.
func (m *Manager) CheckKVM(ctx context.Context, ociRuntimes ...string) error {
	i := slices.IndexFunc(ociRuntimes, needsKVM)
	if i < 0 {
		return nil
	}
	host, err := m.Provider.Host(ctx)
	if err != nil {
		return err
	}
	switch has, known := hasKVM(host, os.DirFS("/")); {
	case !known:
		m.Reporter.Note("%s needs /dev/kvm where the nodes run, which cannot be checked from here; without it, its pods do not start", ociRuntimes[i])
	case !has:
		return UnfitError(fmt.Errorf("the OCI runtime %s runs pods in virtual machines, and this host has no /dev/kvm", ociRuntimes[i]),
			"turn on virtualization (nested, in a virtual machine) and load kvm_intel or kvm_amd; --oci-runtime runsc is a sandbox that needs no KVM")
	}
	return nil
}

func needsKVM(name string) bool {
	oci, err := cri.GetOCI(name)
	return err == nil && oci.Sandbox != nil && oci.Sandbox.KVM
}

// hasKVM looks at this machine's files, which tell only of a host with the same kernel. It
// asks sysfs, as nodes do: a command in a container may have no /dev/kvm where they get one.
func hasKVM(host provider.Host, root fs.FS) (has, known bool) {
	if !host.SharesKernel {
		return false, false
	}
	_, err := fs.Stat(root, "sys/class/misc/kvm/dev")
	return err == nil, true
}
