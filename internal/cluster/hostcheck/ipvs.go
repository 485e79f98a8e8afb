package hostcheck

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// IPVS returns an error if the nodes' kernel is known to lack IPVS.
func IPVS(reporter status.Reporter, host provider.Host) error {
	switch has, known := hasModule(host, os.DirFS("/"), "ip_vs"); {
	case !known:
		reporter.Note("kubeProxyMode ipvs requires the ip_vs kernel module; kluster cannot check whether the nodes' host has it")
	case !has:
		return &cluster.InputError{Err: failure.With(errors.New("networking.kubeProxyMode: the host's kernel does not support IPVS"),
			failure.Hint("set the kube-proxy mode to iptables or nftables, or load the ip_vs kernel module"))}
	}
	return nil
}

// hasModule reports whether a module is loaded, built in or loadable in the nodes' kernel. The root
// parameter is the root file system as kluster sees it.
func hasModule(host provider.Host, root fs.FS, module string) (has, known bool) {
	if _, err := fs.Stat(root, "sys/module/"+module); err == nil && host.SharesKernel {
		return true, true
	}
	if !host.SharesFiles {
		return false, false
	}
	for _, list := range []string{"modules.builtin", "modules.dep"} {
		// If these files are missing, the host has no loadable modules.
		names, err := fs.ReadFile(root, path.Join("lib/modules", host.Kernel, list))
		if err == nil && bytes.Contains(names, []byte("/"+module+".ko")) {
			return true, true
		}
	}
	return false, true
}
