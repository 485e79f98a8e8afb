package hostcheck

import (
	"testing"
	"testing/fstest"

	"github.com/kluster-project/kluster/provider"
)

func TestHasModule(t *testing.T) {
	loaded := fstest.MapFS{"sys/module/ip_vs/refcnt": {}}
	loadable := fstest.MapFS{"lib/modules/6.1.0/modules.dep": {Data: []byte("kernel/net/netfilter/ipvs/ip_vs.ko.xz:\n")}}
	same := provider.Host{Kernel: "6.1.0", SharesKernel: true, SharesFiles: true}
	container := provider.Host{Kernel: "6.1.0", SharesKernel: true}
	vm := provider.Host{Kernel: "6.1.0", Local: true}
	for name, tt := range map[string]struct {
		host       provider.Host
		root       fstest.MapFS
		has, known bool
	}{
		"loaded":                       {same, loaded, true, true},
		"loadable":                     {same, loadable, true, true},
		"missing":                      {same, nil, false, true},
		"loaded, from a container":     {container, loaded, true, true},
		"not loaded, from a container": {container, loadable, false, false},
		"VM, and the client has it":    {vm, loaded, false, false},
		"VM, and the client lacks it":  {vm, nil, false, false},
	} {
		if has, known := hasModule(tt.host, tt.root, "ip_vs"); has != tt.has || known != tt.known {
			t.Errorf("%s: has %t, known %t", name, has, known)
		}
	}
}
