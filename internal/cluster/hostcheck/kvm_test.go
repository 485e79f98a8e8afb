package hostcheck

import (
	"testing"
	"testing/fstest"

	"github.com/kluster-project/kluster/provider"
)

func TestHasKVM(t *testing.T) {
	with := fstest.MapFS{"sys/class/misc/kvm/dev": {}}
	here, vm := provider.Host{Local: true, SharesKernel: true}, provider.Host{Local: true}
	for name, tt := range map[string]struct {
		host       provider.Host
		root       fstest.MapFS
		has, known bool
	}{
		"with":                        {here, with, true, true},
		"without":                     {here, nil, false, true},
		"VM, and the client has it":   {vm, with, false, false},
		"VM, and the client lacks it": {vm, nil, false, false},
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
