package cri

import (
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
)

// DockerNeeds is what kluster adds to the user's daemon.json.
type DockerNeeds struct {
	CgroupDriver string   `json:"cgroupDriver"`
	Runtimes     tomlTree `json:"runtimes"`
	// DefaultRuntime is empty if the user's file decides.
	DefaultRuntime string `json:"defaultRuntime,omitempty"`
}

// NeedsOfDocker returns kluster's own settings, which apply whatever daemon.json says.
func NeedsOfDocker(s Settings) DockerNeeds {
	needs := DockerNeeds{CgroupDriver: s.CgroupDriver, Runtimes: dockerRuntimes(s)}
	if s.ForcesOCI {
		needs.DefaultRuntime = dockerRuntime(s.defaultOCI())
	}
	return needs
}

// Apply changes the content of a daemon.json, and returns the settings that it has overridden.
func (n DockerNeeds) Apply(daemon tomlTree) []containerdconf.Override {
	var overrides []containerdconf.Override

	runtimes := maps.Clone(n.Runtimes)
	users, _ := daemon["runtimes"].(tomlTree)
	maps.Copy(runtimes, users)
	daemon["runtimes"] = runtimes

	if current := daemon["default-runtime"]; n.DefaultRuntime != "" && current != n.DefaultRuntime {
		daemon["default-runtime"] = n.DefaultRuntime
		if current != nil {
			overrides = append(overrides, containerdconf.Override{Key: tomlkeys.Key{"default-runtime"}, Why: WhyDefaultOCI})
		}
	}

	options, _ := daemon["exec-opts"].([]any)
	wanted := cgroupDriverOption + n.CgroupDriver
	switch i := slices.IndexFunc(options, isDriverOption); {
	case i < 0:
		daemon["exec-opts"] = append(options, wanted)
	case options[i] != wanted:
		options[i] = wanted
		overrides = append(overrides, containerdconf.Override{Key: tomlkeys.Key{"exec-opts"}, Why: WhyCgroupDriver})
	}
	return overrides
}

func isDriverOption(option any) bool {
	text, _ := option.(string)
	return strings.HasPrefix(text, cgroupDriverOption)
}
