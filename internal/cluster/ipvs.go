package cluster

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/provider"
)

// CheckIPVS fails if the nodes' kernel is known to lack IPVS.
func (m *Manager) CheckIPVS(host provider.Host) error {
	switch has, known := hasModule(host, os.DirFS("/"), "ip_vs"); {
	case !known:
		m.Reporter.Note("kubeProxyMode ipvs needs the kernel module ip_vs where the nodes run, which cannot be checked from here")
	case !has:
		return &InputError{Err: failure.With(errors.New("networking.kubeProxyMode: the host's kernel has no IPVS"),
			failure.Hint("use iptables or nftables, or load the kernel module ip_vs"))}
	}
	return nil
}

// hasModule reports whether the nodes' kernel has a module: loaded, built in or loadable.
// root is the client's file system.
func hasModule(host provider.Host, root fs.FS, module string) (has, known bool) {
	if _, err := fs.Stat(root, "sys/module/"+module); err == nil && host.SharesKernel {
		return true, true
	}
	if !host.SharesFiles {
		return false, false
	}
	for _, list := range []string{"modules.builtin", "modules.dep"} {
		// A host without these lists has no modules to load.
		names, err := fs.ReadFile(root, path.Join("lib/modules", host.Kernel, list))
		if err == nil && bytes.Contains(names, []byte("/"+module+".ko")) {
			return true, true
		}
	}
	return false, true
}
