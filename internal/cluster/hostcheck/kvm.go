package hostcheck

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// KVM returns an error if one of the OCI runtimes needs KVM and KVM is not available to nodes.
func KVM(ctx context.Context, env *cluster.Env, ociRuntimes ...string) error {
	i := slices.IndexFunc(ociRuntimes, needsKVM)
	if i < 0 {
		return nil
	}
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return err
	}
	switch has, known := hasKVM(host, os.DirFS("/")); {
	case !known:
		env.Reporter.Note("%s requires /dev/kvm to start pods; kluster cannot check whether the nodes' host has it", ociRuntimes[i])
	case !has:
		return cluster.PreconditionError(fmt.Errorf("OCI runtime %s runs pods in virtual machines, but the host has no /dev/kvm", ociRuntimes[i]),
			"enable virtualization (nested virtualization in a VM) and load kvm_intel or kvm_amd, or use the OCI runtime runsc, which does not need KVM")
	}
	return nil
}

func needsKVM(name string) bool {
	oci, err := cri.GetOCI(name)
	return err == nil && oci.Sandbox != nil && oci.Sandbox.KVM
}

// hasKVM reports whether nodes can use KVM. The answer is unknown if they use another kernel.
// Like the nodes, it checks sysfs, because kluster may run in a container without /dev/kvm.
func hasKVM(host provider.Host, root fs.FS) (has, known bool) {
	if !host.SharesKernel {
		return false, false
	}
	_, err := fs.Stat(root, "sys/class/misc/kvm/dev")
	return err == nil, true
}
