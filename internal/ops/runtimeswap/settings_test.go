package runtimeswap

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

func TestStillApplies(t *testing.T) {
	containerd, crio := choiceOf(t, "containerd", ""), choiceOf(t, "cri-o", "")
	docker, withCrun := choiceOf(t, "cri-dockerd", ""), choiceOf(t, "containerd", "crun")
	older := choiceOf(t, "containerd@1.7.36", "")
	added := func(file string) agentapi.Setting { return agentapi.Setting{Source: file} }

	tests := []struct {
		name     string
		setting  agentapi.Setting
		from, to cri.Choice
		want     bool
	}{
		{"daemon.json", added("/etc/docker/daemon.json"), docker, containerd, false},
		{"config.toml, of which Docker ignores the CRI settings", added("/etc/containerd/config.toml"), containerd, docker, false},
		{"config.toml and another OCI runtime", added("/etc/containerd/config.toml"), containerd, withCrun, true},
		{"the base spec and another OCI runtime", added("/etc/containerd/cri-base.json"), containerd, withCrun, true},
		{"config.toml and another version", added("/etc/containerd/config.toml"), older, containerd, true},
		{"an imported file and another version", added("/opt/gpu/containerd.toml"), older, containerd, true},
		{"hosts.toml", added("/etc/containerd/certs.d/reg/hosts.toml"), containerd, crio, false},
		{"patches", added("patches.containerd"), containerd, docker, false},
		{"patches and another OCI runtime", added("patches.containerd"), containerd, withCrun, true},
		{"Docker's patches", added("patches.docker"), docker, crio, false},
		{"Docker's patches and another OCI runtime", added("patches.docker"), docker, choiceOf(t, "cri-dockerd", "crun"), true},
		{"CRI-O's patches", added("patches.crio"), crio, containerd, false},
		{"a drop-in of CRI-O", added("/etc/crio/crio.conf.d/50-mine.conf"), crio, containerd, false},
		{"Docker's CAs, which CRI-O reads", added("/etc/docker/certs.d/reg/ca.crt"), docker, crio, true},
		{"Docker's CAs, which containerd 2.4 reads", added("/etc/docker/certs.d/reg/ca.crt"), docker, containerd, true},
		{"Docker's CAs and containerd 1.7", added("/etc/docker/certs.d/reg/ca.crt"), docker, older, false},
		{"a unit of both runtimes", added("/etc/systemd/system/containerd.service.d/a.conf"), docker, containerd, true},
		{"a unit of the old runtime", added("/etc/systemd/system/docker.service.d/a.conf"), docker, containerd, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := stillApplies(tt.setting, tt.from, tt.to); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestWarningsGroupNodes(t *testing.T) {
	daemon := LostSetting{Source: "/etc/docker/daemon.json", Keys: []string{"a", "b"}}
	defaults := lostDefaults(choiceOf(t, "cri-dockerd", ""), choiceOf(t, "containerd", ""))

	got := Warnings([]Swapped{
		{Node: "c-1", Deprecations: []Deprecation{{ID: hostDeprecation, Message: "cgroup v1"}}, LostSettings: []LostSetting{daemon}, LostDefaults: defaults},
		{Node: "c-2", LostSettings: []LostSetting{daemon, {Source: "/etc/docker/ca.crt"}}, LostDefaults: defaults},
	})

	want := []string{
		"warning: your settings stop applying on c-1, c-2: /etc/docker/daemon.json (a, b)",
		"warning: your settings stop applying on c-2: /etc/docker/ca.crt",
		"with the new runtime's defaults, containers lose:",
		"  - the file /.dockerenv",
		"  - the file /etc/mtab, unless the image has one",
		"  - the prefix docker:// of container IDs in a pod's status",
		"  - short image names in a pod's status",
		"  - log files in Docker's JSON format",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("warnings (-want +got):\n%s", diff)
	}
}
