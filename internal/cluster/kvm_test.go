package cluster

import (
	"testing"
	"testing/fstest"

	"github.com/kluster-project/kluster/provider"
)

func TestHasKVM(t *testing.T) {
	release := &fstest.MapFile{Data: []byte("6.1.0\n")}
	without := fstest.MapFS{"proc/sys/kernel/osrelease": release}
	with := fstest.MapFS{"proc/sys/kernel/osrelease": release, "sys/class/misc/kvm/dev": {}}
	here := provider.Host{Local: true, Kernel: "6.1.0"}
	for name, tt := range map[string]struct {
		host       provider.Host
		root       fstest.MapFS
		has, known bool
	}{
		"with":              {here, with, true, true},
		"without":           {here, without, false, true},
		"not Linux":         {here, nil, false, false},
		"another machine":   {provider.Host{Kernel: "6.1.0"}, without, false, false},
		"a virtual machine": {provider.Host{Local: true, Kernel: "6.10.14-linuxkit"}, with, false, false},
	} {
		if has, known := hasKVM(tt.host, tt.root); has != tt.has || known != tt.known {
			t.Errorf("%s: has %t, known %t", name, has, known)
		}
	}
}

func TestNeedsKVM(t *testing.T) {
	for name, want := range map[string]bool{"": false, "crun": false, "runsc": false, "kata": true} {
		if got := needsKVM(name); got != want {
			t.Errorf("%q: %t", name, got)
		}
	}
}
