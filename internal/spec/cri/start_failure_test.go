package cri

import "testing"

func TestStartFailure(t *testing.T) {
	const (
		warning  = `time="2027-01-03T04:00:00Z" level=warning `
		harmless = warning + `msg="failed to load plugin" error="no zfs" id=io.containerd.snapshotter.v1.zfs` + "\n"
		ofCRI    = `msg="failed to load plugin" error="invalid cri image config" id=io.containerd.cri.v1.images`
		ofOldCRI = `msg="failed to load plugin io.containerd.grpc.v1.cri" error="invalid plugin config"`
	)
	tests := []struct{ name, log, want string }{
		{"containerd exits", harmless + "containerd: unsupported config version\nFailed.\n", "containerd: unsupported config version"},
		{"a CRI plugin fails", harmless + warning + ofCRI + "\n" + warning + ofOldCRI + "\n", ofCRI},
		{"the CRI plugin of 1.7 fails", warning + ofOldCRI + "\n", ofOldCRI},
		{"CRI-O exits", `time="2027-01-03" level=fatal msg="validating runtime config"`, `msg="validating runtime config"`},
		{"no reason", harmless, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := StartFailure(tt.log); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
