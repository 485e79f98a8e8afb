package containerdconf

import (
	"maps"
	"reflect"
	"slices"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Needs is what kluster adds to the user's configuration of one node.
type Needs struct {
	// IsContainerd1 selects how containerd merges files.
	IsContainerd1 bool   `json:"isContainerd1"`
	Settings      []Need `json:"settings"`
}

// Need is a setting that kluster requires. It applies if the user has not set its key.
type Need struct {
	// Key is in version 2. If it has a "*", the setting only overrides the user's.
	Key   tomlkeys.Key `json:"key"`
	Value any          `json:"value"`
	// Why is set if the node cannot work with another value. The setting then overrides the user's.
	Why string `json:"why,omitempty"`
	// Replaces, if set, lists the only values that the setting overrides.
	Replaces []string `json:"replaces,omitempty"`
	// IsDefault is true if containerd has this value by default.
	IsDefault bool `json:"isDefault,omitempty"`
	// Unless is a table in which any of the user's settings turns this one off.
	Unless tomlkeys.Key `json:"unless,omitempty"`
}

// Override is one of the user's settings that does not apply.
type Override struct {
	// Key is as the user wrote it.
	Key tomlkeys.Key
	Why string
}

// Overlay is what containerd must read after the user's files.
type Overlay struct {
	// Table is nil if the user's files have every required setting.
	Table     tomlkeys.Table
	Overrides []Override
}

// Overlay compares the user's files with the node's needs. The result is in the version of those files.
func (n Needs) Overlay(files []File) Overlay {
	users, version := effective(files, n.IsContainerd1), versionOf(files)

	var overrides []Override
	var own []tomlkeys.Setting
	for _, need := range n.Settings {
		for _, s := range xslices.Filter(users, need.overrides) {
			overrides = append(overrides, Override{s.Key, need.Why})
			own = append(own, tomlkeys.Setting{Key: s.Key, Value: need.Value})
		}
		if need.isMissingFrom(users) {
			own = append(own, tomlkeys.Setting{Key: inVersion(need.Key, version), Value: need.Value})
		}
	}
	if slices.ContainsFunc(disabledPlugins(files[0]), isCRIPlugin) { // as in Docker Engine's file; see MainWith
		overrides = append(overrides, Override{tomlkeys.Key{"disabled_plugins"}, "the kubelet needs the CRI plugin"})
	}
	if len(own)+len(overrides) == 0 {
		return Overlay{}
	}

	if n.IsContainerd1 { // the overlay replaces all of the CRI plugin's settings
		own = append(own, xslices.Filter(users, func(s tomlkeys.Setting) bool { return isOldCRI(s.Key) })...)
	}
	table := tomlkeys.Table{"version": version}
	for _, s := range own {
		tomlkeys.Put(table, s.Key, s.Value)
	}
	return Overlay{table, overrides}
}

func (n Need) overrides(s tomlkeys.Setting) bool {
	if n.Why == "" || s.IsEmptyTable() || !Means(s.Key, n.Key) || reflect.DeepEqual(s.Value, n.Value) {
		return false
	}
	text, _ := s.Value.(string)
	if n.IsDefault && s.Value == "" {
		return false
	}
	return n.Replaces == nil || slices.Contains(n.Replaces, text)
}

func (n Need) isMissingFrom(users []tomlkeys.Setting) bool {
	if n.IsDefault || slices.Contains(n.Key, "*") {
		return false
	}
	return !slices.ContainsFunc(users, func(s tomlkeys.Setting) bool {
		return Means(s.Key, n.Key) || n.Unless != nil && Means(s.Key, n.Unless)
	})
}

// MainWith returns the content of the main file, with one more import after all of the user's, and
// with the CRI plugin enabled.
func MainWith(files []File, last string) tomlkeys.Table {
	imports := xslices.Map(files[1:], func(f File) string { return f.Path })
	main := maps.Clone(files[0].Table)
	main["imports"] = append(imports, last)
	if disabled := disabledPlugins(files[0]); disabled != nil {
		main["disabled_plugins"] = slices.DeleteFunc(slices.Clone(disabled), isCRIPlugin)
	}
	return main
}

func disabledPlugins(f File) []any {
	names, _ := f.Table["disabled_plugins"].([]any)
	return names
}

func isCRIPlugin(name any) bool {
	return slices.Contains([]any{PluginV1, PluginV2, PluginImages, PluginRuntime}, name)
}
