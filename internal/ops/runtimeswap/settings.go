package runtimeswap

import (
	"context"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/runtimesettings"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// LostSetting is a part of the user's configuration of the old runtime that stops applying.
type LostSetting struct {
	// Source is a file in the node, or a field such as "patches.containerd".
	Source string `json:"source"`
	// Keys is empty if the whole file is meant.
	Keys []string `json:"keys,omitempty"`
}

func lostSettings(settings []agentapi.Setting, from, to cri.Choice) []LostSetting {
	var lost []LostSetting
	for _, setting := range settings {
		if !stillApplies(setting, from, to) {
			lost = append(lost, LostSetting{Source: setting.Source, Keys: setting.Keys})
		}
	}
	return lost
}

func stillApplies(setting agentapi.Setting, from, to cri.Choice) bool {
	if setting.Source == from.Patchable.Field {
		return setting.Source == to.Patchable.Field
	}

	if from.Name == to.Name { // kluster never replaces a file that the user has edited
		return true
	}
	if setting.Source == cri.ContainerdConfig.File && to.Name != cri.Containerd { // Docker Engine does not use CRI
		return false
	}
	return slices.ContainsFunc(to.SettingPaths(), func(dir string) bool { return cluster.Within(setting.Source, dir) })
}

// checkSettings reports the user's settings that have no effect with the new software.
func checkSettings(ctx context.Context, env *cluster.Env, swaps []*swap) {
	nodes := xslices.Map(swaps, func(s *swap) cluster.Node { return s.node })
	for i, unused := range runtimesettings.ReportUnused(ctx, env, nodes) {
		swaps[i].unusedSettings = unused
	}
}

// lostDefaults describes what containers got from one runtime, and do not get from another.
func lostDefaults(before, after cri.Choice) []string {
	from, to := before.Features(), after.Features()
	capabilities := xslices.Filter(from.Capabilities, func(c string) bool { return !slices.Contains(to.Capabilities, c) })
	changes := []struct {
		isLost bool
		text   string
	}{
		{len(capabilities) > 0, "the capabilities " + strings.Join(capabilities, ", ")},
		{from.OpenFiles != "" && to.OpenFiles == "", "more than 1,024 open files, unless a process raises its own soft limit"},
		{from.IOUring && !to.IOUring, "io_uring, under the RuntimeDefault seccomp profile"},
		{from.LowPorts && !to.LowPorts, "ports below 1024, except for root with NET_BIND_SERVICE"},
		{from.Ping && !to.Ping, "ping, except for root with NET_RAW"},
		{from.DeclaredVolumes && !to.DeclaredVolumes, "a writable mount for each VOLUME of the image"},
		{before.Marker != "" && before.Marker != after.Marker, "the file " + before.Marker},
		{from.Mtab && !to.Mtab, "the file /etc/mtab, unless the image has one"},
		{before.ReportedName != after.ReportedName, "the prefix " + before.ReportedName + ":// of container IDs in a pod's status"},
		{from.KeepsImageNames && !to.KeepsImageNames, "short image names in a pod's status"},
		{from.LogFormat != to.LogFormat, "log files in " + from.LogFormat},
		{from.ShortNames && !to.ShortNames, "short image names, on a host with several search registries (kluster's nodes have one)"},
	}

	var lost []string
	for _, change := range changes {
		if change.isLost {
			lost = append(lost, change.text)
		}
	}
	return lost
}
